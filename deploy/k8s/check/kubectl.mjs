// Rendering by kustomize and schema validation by an API server, both through kubectl.
import { spawnSync } from 'node:child_process';
import { dirname, join } from 'node:path';

/** The folder's manifests as YAML text. */
export function render(folder) {
  const { status, stdout, stderr } = kubectl(['kustomize', folder]);
  if (status !== 0) throw new Error(`kubectl kustomize ${folder}: ${stderr.trim()}`);
  return stdout;
}

/** What the API server rejects or warns about in a dry run. The manifests' namespaces must exist there. */
export function validate(manifests, kubeconfig) {
  const cluster = [`--kubeconfig=${kubeconfig}`, `--cache-dir=${join(dirname(kubeconfig), 'cache')}`];
  const { status, stderr } = kubectl([...cluster, 'apply', '--dry-run=server', '--validate=strict', '--warnings-as-errors', '-f', '-'], manifests);
  return status === 0 ? [] : [stderr.trim() || `kubectl apply exited with ${status}`];
}

function kubectl(args, input) {
  const result = spawnSync('kubectl', args, { input, encoding: 'utf8', timeout: 120_000 });
  if (result.error) throw new Error(`cannot run kubectl: ${result.error.message}`);
  return result;
}
