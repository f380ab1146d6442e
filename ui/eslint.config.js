import js from '@eslint/js';
import { defineConfig } from 'eslint/config';
import globals from 'globals';
import typescript from 'typescript-eslint';

/** The folders of src, from the bottom up. Each imports only from those before it. */
const layers = ['lib', 'api', 'components', 'pages', 'app'];

const importsGoDown = layers.slice(0, -1).map((layer, index) => ({
  files: [`src/${layer}/**/*.{ts,tsx}`],
  rules: {
    'no-restricted-imports': ['error', { patterns: layers.slice(index + 1).map((above) => `**/${above}/*`) }],
  },
}));

export default defineConfig(
  { ignores: ['dist', 'src/api/mesh.generated.ts'] },
  js.configs.recommended,
  typescript.configs.strict,
  {
    rules: {
      eqeqeq: 'error',
      'max-len': ['error', 140],
      'max-lines': ['error', 400],
      // Names and values come from users, so nothing may be parsed as HTML.
      'no-restricted-syntax': ['error', {
        selector: ':matches(Identifier, JSXIdentifier)[name=/^(dangerouslySetInnerHTML|innerHTML|outerHTML|insertAdjacentHTML)$/]',
        message: 'Render text, not HTML.',
      }],
    },
  },
  {
    files: ['src/**/*.{ts,tsx}'],
    extends: [typescript.configs.recommendedTypeChecked],
    languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } },
  },
  importsGoDown,
  { files: ['**/*.js'], languageOptions: { globals: { ...globals.node, ...globals.browser } } },
);
