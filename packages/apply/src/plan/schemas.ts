// Plans changes in the schema registry.
import { isDeepStrictEqual } from 'node:util'
import {
  findInRegistry,
  listSubjects,
  type Registry,
  type RegistryConfig,
  readRegistryConfig,
  readSubject,
  referencedSubject,
  registerVersion,
  registryBody,
  registryPath,
  type SchemaVersion,
  type StoredVersion,
  type Subject,
  withReferencesFirst
} from '@streambus/admin'
import type { Located, Problem, SchemasSpec, SubjectSpec } from '../spec.ts'
import { type Change, change, type Plan } from './plan.ts'
import { dryRunSteps, emptyRegistry } from './schema-dry-run.ts'
import type { SchemaStep } from './schema-steps.ts'

type MissingVersion = SchemaVersion & Located & { readonly subject: string }

export type SchemaPlan = Pick<Plan, 'steps' | 'errors' | 'conflicts' | 'notes' | 'pruned'>

/** The errors that an empty registry would report for these schemas. */
export async function schemaErrorsOffline(schemas: SchemasSpec): Promise<Problem[]> {
  const errors: Problem[] = []
  await planSchemas({ steps: [], errors, conflicts: [], notes: new Set(), pruned: () => [] }, schemas, emptyRegistry())
  return errors
}

export async function planSchemas(plan: SchemaPlan, schemas: SchemasSpec, registry: Registry | null): Promise<void> {
  const { at, subjects = [] } = schemas
  if (registry === null) {
    if (subjects.length === 0) plan.notes.add('the schema settings are skipped: no schema registry is known')
    else plan.errors.push({ at, message: 'no schema registry is known; name one with --schema-registry URL' })
    return
  }
  const globalConfig = await readRegistryConfig(registry, '')
  const steps = configSteps({ name: '', at, config: schemas.config }, globalConfig)
  const current = new Map<string, Subject>()
  let missingVersions: MissingVersion[] = []
  const deletions: SchemaStep[] = []
  for (const subject of subjects) {
    const storedSubject = await readSubject(registry, subject.name)
    current.set(subject.name, storedSubject)
    steps.push(...(await importModeSteps(registry, subject)), ...configSteps(subject, storedSubject.config))
    const differences = await compareVersions(plan, registry, subject, storedSubject)
    missingVersions = missingVersions.concat(differences.missing)
    deletions.push(...differences.deletions)
  }
  // Register versions with explicit ids first, so that the registry does not assign those ids to other schemas.
  missingVersions.sort((a, b) => (a.id ?? Number.MAX_VALUE) - (b.id ?? Number.MAX_VALUE))
  const orderedVersions = withReferencesFirst(missingVersions)
  const registrations = orderedVersions.map(version => {
    const { subject, schemaType, id } = version
    const detail = id === undefined ? `new ${schemaType} version` : `version ${version.version}, id ${id}`
    const action = current.get(subject)?.versions.length === 0 ? 'create' : 'update'
    const registration = change(action, 'subject', subject, [version.deleted ? `${detail}, soft-deleted` : detail])
    return {
      at: version.at,
      change: registration,
      run: (target: Registry) => registerVersion(target, subject, version)
    }
  })
  // Soft-delete after the registrations, because a new schema cannot reference a deleted version.
  const softDeletes = orderedVersions.filter(({ deleted }) => deleted).map(each => softDelete(each.subject, each, null))
  const subjectDeletions = schemas.subjects === undefined ? [] : await pruneSteps(plan, registry, current, at)
  const allSteps = [...steps, ...registrations, ...softDeletes.reverse(), ...deletions.reverse(), ...subjectDeletions]
  if (allSteps.length === 0) return
  for (const error of await dryRunSteps(allSteps, { registry, globalConfig, current, added: orderedVersions }))
    plan.errors.push(error)
  for (const step of allSteps) {
    const run = (): Promise<void> =>
      step.run(registry).catch((error: Error) => Promise.reject(new Error(`${step.at}: ${error.message}`)))
    plan.steps.push({ changes: step.change === null ? [] : [step.change], run })
  }
}

/** An apply that is killed during an import leaves the subject in IMPORT mode, which rejects producers' schemas. */
async function importModeSteps(registry: Registry, { name, at, versions }: SubjectSpec): Promise<SchemaStep[]> {
  if (versions.every(({ id }) => id === undefined)) return []
  const path = registryPath('mode', name)
  if ((await findInRegistry<{ mode: string }>(registry, 'GET', path))?.mode !== 'IMPORT') return []
  const run = async (target: Registry): Promise<void> => void (await findInRegistry(target, 'DELETE', path))
  return [{ at, change: change('update', 'subject', name, ['mode: IMPORT -> (default)']), run }]
}

function configSteps({ name, at, config }: Omit<SubjectSpec, 'versions'>, currentConfig: RegistryConfig): SchemaStep[] {
  const text = (value: unknown): string => (typeof value === 'string' ? value : (JSON.stringify(value) ?? '(default)'))
  const details = Object.entries(config)
    .filter(([key, value]) => !isDeepStrictEqual(currentConfig[key], value))
    .map(([key, value]) => `${key}: ${text(currentConfig[key])} -> ${text(value)}`)
  if (details.length === 0) return []
  const run = async (target: Registry): Promise<void> =>
    void registryBody(await target('PUT', registryPath('config', name), config))
  return [{ at, change: change('update', name === '' ? 'registry' : 'subject', name, details), run }]
}

async function compareVersions(
  plan: SchemaPlan,
  registry: Registry,
  { name, versions }: SubjectSpec,
  storedSubject: Subject
) {
  const missing: MissingVersion[] = []
  const deletions: SchemaStep[] = []
  const byNumber = new Map<number | undefined, StoredVersion>(storedSubject.versions.map(each => [each.version, each]))
  for (const desiredVersion of versions) {
    const { at, version, id } = desiredVersion
    const storedVersion =
      id === undefined ? await findVersion(registry, name, desiredVersion, storedSubject) : byNumber.get(version)
    if (storedVersion === undefined) missing.push({ ...desiredVersion, subject: name })
    else if (id !== undefined && storedVersion.id !== id) {
      plan.conflicts.push({
        at,
        message: `version ${version} of subject ${name} has id ${storedVersion.id}, not ${id}`
      })
    } else if (
      id !== undefined &&
      (await findVersion(registry, name, desiredVersion, { ...storedSubject, versions: [storedVersion] }))?.id !== id
    ) {
      plan.conflicts.push({ at, message: `version ${version} of subject ${name} is another schema; add a new version` })
    } else if (storedVersion.deleted && !desiredVersion.deleted) missing.push({ ...desiredVersion, subject: name })
    else if (desiredVersion.deleted && !storedVersion.deleted && plan.pruned([storedVersion]).length > 0) {
      deletions.push(softDelete(name, desiredVersion, change('delete', 'subject', name, [`only version ${version}`])))
    }
  }
  return { missing, deletions }
}

/** Finds the version with this schema, preferably an undeleted one. Only the registry can compare schema texts. */
async function findVersion(registry: Registry, subject: string, desiredVersion: SchemaVersion, { versions }: Subject) {
  if (versions.length === 0) return undefined
  const contentOf = ({ schemaType, schema, references, metadata, ruleSet }: SchemaVersion) => {
    return { schemaType, schema, references, metadata, ruleSet }
  }
  const content = contentOf(desiredVersion)
  let matchingVersions = versions.filter(each => isDeepStrictEqual(contentOf(each), content))
  if (matchingVersions.length === 0) {
    const { status, json } = await registry('POST', `${registryPath('subjects', subject)}?deleted=true`, content)
    // HTTP 422 also means "not registered": the schema is invalid, or its references are not registered yet.
    const id = status === 404 || status === 422 ? null : registryBody<StoredVersion>({ status, json }).id
    matchingVersions = versions.filter(each => each.id === id)
  }
  return matchingVersions.find(({ deleted }) => !deleted) ?? matchingVersions[0]
}

function softDelete(subject: string, { at, version }: SchemaVersion & Located, deletion: Change | null): SchemaStep {
  const path = `${registryPath('subjects', subject)}/versions/${version}`
  return { at, change: deletion, run: async target => void (await findInRegistry(target, 'DELETE', path)) }
}

/** Soft-deletes the subjects that the file omits, each before those that it references. Adds them to `current`. */
async function pruneSteps(plan: SchemaPlan, registry: Registry, current: Map<string, Subject>, at: string) {
  const liveSubjects = await listSubjects(registry, { deleted: false })
  const namesToPrune = plan.pruned(liveSubjects.filter(name => !current.has(name)))
  for (const name of namesToPrune) current.set(name, await readSubject(registry, name))
  const visitedNames = new Set<string>()
  const order: string[] = []
  const visit = (name: string): void => {
    if (visitedNames.has(name)) return
    visitedNames.add(name)
    for (const { references } of current.get(name)?.versions ?? []) {
      for (const { subject } of references) visit(referencedSubject(name, subject))
    }
    order.push(name)
  }
  for (const name of namesToPrune) visit(name)
  const pruneSet = new Set(namesToPrune)
  return order
    .filter(name => pruneSet.has(name))
    .reverse()
    .map((name): SchemaStep => {
      const run = async (target: Registry): Promise<void> =>
        void (await findInRegistry(target, 'DELETE', registryPath('subjects', name)))
      return { at, change: change('delete', 'subject', name, ['soft delete: its schemas stay readable by id']), run }
    })
}
