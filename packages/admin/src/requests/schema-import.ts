// Registers schema versions, with their ids if they have any, in an order that resolves their references.
import {
  findInRegistry,
  type Registry,
  referencedSubject,
  registryBody,
  registryPath,
  type SchemaVersion
} from './schemas.ts'

export type SubjectVersion = SchemaVersion & { readonly subject: string }

/** Registers a schema version. If it has an id, the subject is switched to IMPORT mode for this request. */
export async function registerVersion(
  registry: Registry,
  subject: string,
  schemaVersion: SchemaVersion
): Promise<void> {
  const { id, version, schemaType, schema, references, metadata, ruleSet } = schemaVersion
  const body = { id, version, schemaType, schema, references, metadata, ruleSet }
  const post = async (): Promise<void> =>
    void registryBody(await registry('POST', `${registryPath('subjects', subject)}/versions`, body))
  if (id === undefined) return post()
  const path = registryPath('mode', subject)
  const { mode } = (await findInRegistry<{ mode: string }>(registry, 'GET', path)) ?? {}
  // Without `force`, entering IMPORT mode requires an empty subject and purges its soft-deleted versions.
  registryBody(await registry('PUT', `${path}?force=true`, { mode: 'IMPORT' }))
  try {
    await post()
  } finally {
    // Restore the previous mode, unless it was IMPORT, which a concurrent or interrupted import has left behind.
    if (mode === undefined || mode === 'IMPORT') await findInRegistry(registry, 'DELETE', path)
    else registryBody(await registry('PUT', path, { mode }))
  }
}

/** Moves each referenced version, with its subject's earlier versions, ahead of the versions that reference it. */
export function withReferencesFirst<T extends SubjectVersion>(versions: readonly T[]): T[] {
  const pendingBySubject = Map.groupBy(versions, ({ subject }) => subject)
  const orderedVersions: T[] = []
  const appendWhile = (subject: string, shouldAppend: (next: T) => boolean): void => {
    const queue = pendingBySubject.get(subject) ?? []
    while (queue[0] !== undefined && shouldAppend(queue[0])) {
      const next = queue.shift() as T
      for (const reference of next.references) {
        const referencedName = referencedSubject(subject, reference.subject)
        if (referencedName !== subject) appendWhile(referencedName, ({ version = 0 }) => version <= reference.version)
      }
      orderedVersions.push(next)
    }
  }
  for (const each of versions)
    appendWhile(each.subject, () => pendingBySubject.get(each.subject)?.includes(each) === true)
  return orderedVersions
}
