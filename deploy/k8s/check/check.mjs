// Checks kustomize folders together, since they refer to one another, and prints the problems. Exit code 0: none, 1: some, 64: usage.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { exit } from 'node:process';
import { parseArgs } from 'node:util';
import { parseAllDocuments } from 'yaml';
import { render, validate } from './kubectl.mjs';
import { checkReferences } from './references.mjs';
import { checkRules, usedOptions } from './rules.mjs';

const { values: { kubeconfig, programs }, positionals: folders } = readArguments();
const problems = [];
try {
  const manifests = folders.map(render).join('---\n');
  if (kubeconfig) problems.push(...validate(manifests, kubeconfig));
  else console.error('no --kubeconfig: field names and types are not validated');
  const objects = parseAllDocuments(manifests).map((document) => document.toJS());
  problems.push(...checkReferences(objects), ...checkRules(objects), ...(programs ? checkPrograms(programs, objects) : []));
} catch (e) {
  problems.push(e.message);
}
problems.forEach((problem) => console.log(problem));
exit(problems.length > 0 ? 1 : 0);

// Every option that the manifests set must be in the program's own help.
function checkPrograms(folder, objects) {
  const help = {
    'konsul-server': helpText(join(folder, 'konsul-server'), ['--help']),
    'konsul-proxy': [['--help'], ['sidecar', '--help']].map((args) => helpText(join(folder, 'konsul-proxy'), args)).join('\n'),
  };
  return usedOptions(objects).filter(([program, option]) => !new RegExp(`--${option}(?![\\w-])`).test(help[program])).map(([program, option]) => `${program} --help does not name --${option}`);
}

function helpText(file, args) {
  try {
    return execFileSync(file, args, { encoding: 'utf8', timeout: 30_000, stdio: ['ignore', 'pipe', 'pipe'] });
  } catch (e) {
    return `${e.stdout ?? ''}${e.stderr ?? ''}`;
  }
}

function readArguments() {
  try {
    const read = parseArgs({ options: { kubeconfig: { type: 'string' }, programs: { type: 'string' } }, allowPositionals: true });
    if (read.positionals.length > 0) return read;
  } catch (e) {
    console.error(e.message);
  }
  console.error('usage: node check.mjs [--kubeconfig FILE] [--programs FOLDER] FOLDER...');
  return exit(64);
}
