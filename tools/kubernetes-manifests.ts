// `npm run kubernetes:manifests`: renders deploy/kubernetes from the Helm chart. Needs `helm` on the PATH.
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { parse, stringify } from 'yaml'

const REPOSITORY = path.resolve(import.meta.dirname, '..')
export const CHART = 'deploy/helm/streambus'
const MANIFESTS = 'deploy/kubernetes'
export const DIGEST_FILE = `${MANIFESTS}/chart.sha256`
const HEADER = `# Generated from ${CHART} by "npm run kubernetes:manifests". Customize it with a patch.\n`

/** Kustomize sets the registry, `kubectl` the namespace. No `cluster` label: it would start new time series. */
const VALUES = {
  image: { repository: 'streambus' },
  scaleDown: { decommission: false },
  updates: { allNamespaces: true },
  monitoring: { serviceMonitor: { enabled: true, relabelings: [] } }
}

/** Each file is rendered from the Helm template of the same name. */
const RENDERED = [
  'base/service-account.yaml',
  'base/service-headless.yaml',
  'base/service.yaml',
  'base/service-metrics.yaml',
  'base/statefulset.yaml',
  'base/pod-disruption-budget.yaml',
  'operator/service-monitor.yaml',
  'cluster/update-guard.yaml',
  'cluster/statefulset-watch.yaml'
]
const OVERLAY = 'cluster/kustomization.yaml'
/** The templates whose output differs between a single broker and a cluster. */
const PATCHED_TEMPLATES = ['statefulset.yaml', 'pod-disruption-budget.yaml']

/** The text of every generated file, by its path in the repository. */
export function renderManifests(helm = 'helm'): Map<string, string> {
  const render = (template: string, replicas: number): string => {
    const options = ['--values=-', `--show-only=templates/${template}`, `--kubeconfig=${os.devNull}`]
    const input = JSON.stringify({ ...VALUES, replicas })
    const command = ['template', 'streambus', CHART, '--kube-version=1.30.0', ...options]
    const text = execFileSync(helm, command, { cwd: REPOSITORY, input, encoding: 'utf8', stdio: 'pipe' })
    return `${text
      .replaceAll(/^(# Source: | {2}namespace: ).*\n/gm, '')
      .replace(/^---\n/, '')
      .trimEnd()}\n`
  }
  const files = RENDERED.map(file => [file, render(path.basename(file), file.startsWith('cluster/') ? 3 : 1)] as const)
  const patches = PATCHED_TEMPLATES.map(template => patchEntry(parse(render(template, 1)), parse(render(template, 3))))
  return new Map([...files, [OVERLAY, overlay(patches)]].map(([file, text]) => [`${MANIFESTS}/${file}`, HEADER + text]))
}

function overlay(patches: readonly string[]): string {
  return `# A three-broker cluster:
#
#   kubectl create namespace streambus
#   kubectl apply -f deploy/kubernetes/cluster/statefulset-watch.yaml
#   kubectl apply -n streambus -k deploy/kubernetes/cluster
#
# statefulset-watch.yaml is not among the resources, so that "kubectl delete -k" leaves it in place.
#
# Applied over the single broker of deploy/kubernetes, it keeps that broker's data. With the Prometheus operator,
# replace ../base below with ../operator.

apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

resources:
  - ../base
  - update-guard.yaml

# JSON patches, because a variable must follow the variables that it references.
patches:
${patches.join('')}`
}

function patchEntry(single: { readonly kind: string }, cluster: object): string {
  return `  - target:
      kind: ${single.kind}
      name: streambus
    patch: |-
${stringify(jsonPatch(single, cluster), { lineWidth: 0 }).replaceAll(/^(?=.)/gm, '      ')}`
}

/** The RFC 6902 operations that turn `from` into `to`, which may only change and add values. */
function jsonPatch(from: unknown, to: unknown, pointer = ''): object[] {
  if (isDeepStrictEqual(from, to)) return []
  if (typeof from !== 'object' || from === null) return [{ op: 'replace', path: pointer, value: to }]
  const removed = Object.keys(from).find(key => !(key in (to as object)))
  if (removed !== undefined) throw new Error(`a cluster lacks ${pointer}/${removed} of the single broker`)
  return Object.entries(to as object).flatMap(([key, value]: [string, unknown]) => {
    const child = `${pointer}/${key.replaceAll('~', '~0').replaceAll('/', '~1')}`
    if (key in from) return jsonPatch((from as Record<string, unknown>)[key], value, child)
    return [{ op: 'add', path: Array.isArray(from) ? `${pointer}/-` : child, value }]
  })
}

/** A hash of the generator's inputs and outputs, which reveals stale or edited manifests without Helm. */
export function manifestDigest(): string {
  const templates = fs.readdirSync(path.join(REPOSITORY, CHART, 'templates')).map(name => `templates/${name}`)
  const inputs = ['Chart.yaml', 'values.yaml', ...templates.toSorted()].map(file => `${CHART}/${file}`)
  const outputs = [...RENDERED, OVERLAY].map(file => `${MANIFESTS}/${file}`)
  const texts = [...inputs, ...outputs].map(file => fs.readFileSync(path.join(REPOSITORY, file), 'utf8'))
  const content = JSON.stringify([VALUES, texts.map(text => text.replaceAll('\r\n', '\n'))])
  return `${createHash('sha256').update(content).digest('hex')}\n`
}

const isCurrent = (): boolean => fs.readFileSync(path.join(REPOSITORY, DIGEST_FILE), 'utf8') === manifestDigest()

// With --if-stale, `npm run generate` needs Helm only after a change to the chart.
if (import.meta.main && !(process.argv.includes('--if-stale') && isCurrent())) {
  for (const [file, text] of renderManifests()) fs.writeFileSync(path.join(REPOSITORY, file), text)
  fs.writeFileSync(path.join(REPOSITORY, DIGEST_FILE), manifestDigest())
}
