// Reads a cluster's resources and writes them as a file that `apply` accepts.
import { randomUUID } from 'node:crypto'
import {
  type Configs,
  configuredGroups,
  listSubjects,
  type QuotaLimits,
  type Registry,
  readAcls,
  readConfigs,
  readMirrorInventory,
  readQuotas,
  readRegistryConfig,
  readSubject,
  readTopics,
  readUsers,
  registryPath
} from '@streambus/admin'
import type { AclRule } from '@streambus/admin/acl'
import { Errors, metadataApi } from '@streambus/protocol'
import { partsNotKept } from '@streambus/protocol/group-records'
import { WireError } from '@streambus/wire-client'
import { mirrorEntry } from './file/mirror-entries.ts'
import {
  aclEntries,
  quotaEntries,
  settingsEntry,
  sortedByKey,
  subjectEntry,
  topicEntries,
  toYaml
} from './file/write.ts'
import { type Copies, followedCopiesOf } from './mirrored.ts'
import type { Target } from './target.ts'

export interface Export {
  readonly yaml: string
  /** What the caller could not read. The export is complete only if this is empty. */
  readonly gaps: readonly string[]
  /** Notes on data that cannot be exported, such as passwords. */
  readonly notes: readonly string[]
}

const FORBIDDEN = 403

/** A section that cannot be read is omitted and listed in `gaps`. Throws WireError if a connection fails. */
export async function exportCluster(target: Target): Promise<Export> {
  const gaps: string[] = []
  const notes: string[] = []
  const attempt = <T>(read: () => Promise<T>): Promise<T | undefined> =>
    read().catch((error: Error) => {
      if (error instanceof WireError) throw error
      return void gaps.push(error.message)
    })
  const onError = (_name: string, { message }: Error): void => void gaps.push(message)
  const acls = await attempt(() => readAcls(target))
  const topics = await readTopics(target)
  const topicConfigs = await readConfigs(target, 'topic', [...topics.keys()], onError)
  if (acls !== null && (await hasHiddenTopics(target, acls ?? []))) {
    gaps.push('topics may be missing: you are not authorized to describe every topic')
  }
  const broker: Configs = (await readConfigs(target, 'broker', [''], onError)).get('') ?? new Map()
  for (const [name, { isOwn, value }] of broker) {
    if (isOwn && value === null) notes.push(`the broker setting ${name} is sensitive and cannot be read`)
  }
  const groupNames = await attempt(() => configuredGroups(target))
  const groups = await readConfigs(target, 'group', groupNames ?? [], onError)
  const groupEntries = sortedByKey(groups).flatMap(([name, configs]) => {
    const config = settingsEntry(configs)
    return config === undefined ? [] : [[name, { config }] as const]
  })
  if (
    [...groups.values()].some(configs => [...configs].some(([name, { isOwn }]) => isOwn && name.startsWith('share.')))
  )
    notes.push(`job queues are exported without their ${partsNotKept('export')}`)
  const users = await attempt(() => readUsers(target))
  if (users !== undefined && users.size > 0) {
    notes.push('passwords cannot be read: add `password: { env: VARIABLE }` or `{ file: PATH }` to each user')
  }
  const quotas = await attempt(() => readQuotas(target))
  const inventory = await attempt(() => readMirrorInventory(target))
  if (inventory === null) gaps.push('mirrors are missing: you are not authorized to describe the cluster')
  const mirrors = inventory?.mirrors.filter(({ isPromoted }) => !isPromoted) ?? []
  const mirrorEntries = sortedByKey(mirrors.map(({ name, definition }) => [name, mirrorEntry(definition)] as const))
  // Applying an exported copy would restore an ACL that the source has revoked since.
  const copies = followedCopiesOf(mirrors)
  if (mirrors.length > 0)
    notes.push('the ACLs and quotas that a mirror copies are omitted: export again after its promotion')
  const { registry } = target
  if (registry === null) notes.push('schemas are not included: name a schema registry with --schema-registry URL')
  const sections = {
    mirrors: mirrors.length === 0 ? undefined : new Map(mirrorEntries),
    brokerConfig: settingsEntry(broker),
    ...topicEntries(topics, topicConfigs),
    groups: groupEntries.length === 0 ? undefined : new Map(groupEntries),
    users: users && new Map(sortedByKey(users).map(([name, mechanisms]) => [name, { mechanisms }])),
    acls: acls ? aclEntries(acls.filter(rule => !copies.hasAcl(rule))) : undefined,
    quotas: quotas && quotaEntries(withoutCopies(quotas, copies)),
    schemas: registry === null ? undefined : await attempt(() => schemasEntry(registry, acls ?? [], gaps))
  }
  const comments = [...gaps.map(gap => `INCOMPLETE: ${gap}`), ...notes.map(note => `Note: ${note}`)]
  return { yaml: toYaml(sections, comments), gaps, notes }
}

function withoutCopies(quotas: ReadonlyMap<string, QuotaLimits>, copies: Copies): Map<string, QuotaLimits> {
  const entries = [...quotas].flatMap(([id, { entity, limits }]) => {
    const ownLimits = new Map([...limits].filter(([key]) => !copies.hasQuota(entity, key)))
    return ownLimits.size === 0 ? [] : [[id, { entity, limits: ownLimits }] as const]
  })
  return new Map(entries)
}

/**
 * The names to request to detect that ACLs hide resources from the caller: a random name, and each name in an ACL. A
 * listing silently omits hidden resources, but a request by name fails with an authorization error.
 */
function probeNames(acls: readonly AclRule[], type: AclRule['resourceType']): string[] {
  const namedAcls = acls.filter(({ resourceType, resourceName }) => resourceType === type && resourceName !== '*')
  return [...new Set([randomUUID(), ...namedAcls.map(({ resourceName }) => resourceName)])]
}

async function hasHiddenTopics(target: Target, acls: readonly AclRule[]): Promise<boolean> {
  const request = { topics: probeNames(acls, 'TOPIC').map(name => ({ name })), allowAutoTopicCreation: false }
  const { topics } = await target.send(metadataApi, request)
  return topics.some(({ errorCode }) => errorCode === Errors.TOPIC_AUTHORIZATION_FAILED.code)
}

async function schemasEntry(registry: Registry, acls: readonly AclRule[], gaps: string[]): Promise<object> {
  const config = await readRegistryConfig(registry, '')
  for (const name of probeNames(acls, 'SUBJECT')) {
    if ((await registry('GET', `${registryPath('subjects', name)}/versions`)).status !== FORBIDDEN) continue
    gaps.push('subjects may be missing: you are not authorized to read every subject')
    break
  }
  const names = await listSubjects(registry, { deleted: true })
  const contexts = names.flatMap(name => /^:\.[^:]*:/.exec(name)?.[0] ?? [])
  const subjects = new Map<string, object>()
  for (const name of [...new Set([...names, ...contexts])].sort()) {
    const subject = await readSubject(registry, name)
    if (subject.versions.length + Object.keys(subject.config).length > 0) subjects.set(name, subjectEntry(subject))
  }
  return { ...subjectEntry({ config, versions: [] }), subjects }
}
