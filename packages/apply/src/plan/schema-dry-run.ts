// Validates schema changes on an in-memory copy of the schema registry, because its API has no validate-only mode.
import {
  findInRegistry,
  inProcessRegistry,
  type Registry,
  type RegistryConfig,
  readSubject,
  referencedSubject,
  registerVersion,
  registryPath,
  type Subject,
  type SubjectVersion,
  withReferencesFirst
} from '@streambus/admin'
import { memoryRegistry } from '@streambus/schema-registry'
import type { Problem } from '../spec.ts'
import type { SchemaStep } from './schema-steps.ts'

interface DryRunSource {
  readonly registry: Registry
  readonly globalConfig: RegistryConfig
  /** The subjects that the steps change. */
  readonly current: ReadonlyMap<string, Subject>
  /** The versions that the steps register. */
  readonly added: readonly SubjectVersion[]
}

export async function dryRunSteps(steps: readonly SchemaStep[], source: DryRunSource): Promise<Problem[]> {
  const copy = await copyRegistry(source)
  const problems: Problem[] = []
  for (const { at, run } of steps) await run(copy).catch(({ message }: Error) => problems.push({ at, message }))
  return problems
}

/**
 * Builds an in-memory registry with the subjects that change, the subjects that they reference, and the subjects that
 * already use a schema id that is to be imported.
 */
async function copyRegistry({ registry, globalConfig, current, added }: DryRunSource): Promise<Registry> {
  const names = new Set(current.keys())
  for (const { subject, id, references } of added) {
    for (const reference of references) names.add(referencedSubject(subject, reference.subject))
    if (id === undefined) continue
    const path = `/schemas/ids/${id}/subjects?deleted=true&subject=${encodeURIComponent(subject)}`
    for (const owner of (await findInRegistry<string[]>(registry, 'GET', path)) ?? []) names.add(owner)
  }
  const copy = emptyRegistry()
  await copy('PUT', '/config', globalConfig)
  const versions: SubjectVersion[] = []
  // The loop also visits the names that it adds.
  for (const name of names) {
    const subject = current.get(name) ?? (await readSubject(registry, name))
    if (Object.keys(subject.config).length > 0) await copy('PUT', registryPath('config', name), subject.config)
    const context = /^:\.[^:]*:/.exec(name)?.[0]
    if (context !== undefined) names.add(context)
    for (const version of subject.versions) {
      versions.push({ ...version, subject: name })
      for (const reference of version.references) names.add(referencedSubject(name, reference.subject))
    }
  }
  const orderedVersions = withReferencesFirst(versions)
  // Another product may have stored a schema that this registry cannot parse; it then takes no part in the checks.
  for (const version of orderedVersions) await registerVersion(copy, version.subject, version).catch(() => {})
  for (const { subject, version, deleted } of orderedVersions.reverse()) {
    if (deleted) await copy('DELETE', `${registryPath('subjects', subject)}/versions/${version}`)
  }
  for (const name of new Set(added.map(({ subject }) => subject))) {
    const { json } = await registry('GET', `${registryPath('mode', name)}?defaultToGlobal=true`)
    const { mode = '' } = json as { readonly mode?: string }
    if (mode.startsWith('READONLY')) await copy('PUT', registryPath('mode', name), { mode })
  }
  return copy
}

export function emptyRegistry(): Registry {
  const api = memoryRegistry()
  return inProcessRegistry(request => api.handle(request))
}
