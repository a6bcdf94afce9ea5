// Decides which SCRAM users a standby copies, and derives the records for that. No function here returns a credential
// other than in a metadata record.
import { createHash } from 'node:crypto'
import { MirrorTable } from '../../metadata/mirror-table.ts'
import type { MetadataRecord } from '../../metadata/records.ts'
import { SCRAM_CODES } from '../../security/sasl/scram-credential.ts'
import { ScramTable } from '../../security/sasl/scram-table.ts'

/** The part of a cluster's metadata that describes its users. */
export interface ClusterUsers {
  readonly clusterId: string
  readonly scramUsers: ScramTable
  readonly mirrors: MirrorTable
}

/** The users of a standby and of its primary. The standby's settings give rights to the `privileged` names. */
export interface UserComparison {
  readonly local: ClusterUsers
  readonly source: ClusterUsers
  readonly privileged: ReadonlySet<string>
  /** Every name is privileged, because the standby allows what the primary's authorizer denies. */
  readonly isPermissive: boolean
}

export function clusterUsersOf(clusterId: string, records: readonly MetadataRecord[]): ClusterUsers {
  const scramUsers = new ScramTable()
  const mirrors = new MirrorTable()
  for (const record of records) {
    if (record.type === 'scram-user') scramUsers.set(record.user, record.mechanism, record.credential)
    else if (record.type === 'mirror-user' || record.type === 'mirror-link') mirrors.apply(record)
  }
  return { clusterId, scramUsers, mirrors }
}

/** Identifies all credentials of a user. Null if the user does not exist. */
export function digestOf({ scramUsers }: ClusterUsers, user: string): string | null {
  const credentials = Array.from(SCRAM_CODES.values(), mechanism => scramUsers.find(user, mechanism))
  if (credentials.every(each => each === undefined)) return null
  const fields = credentials.map(each => each && [each.salt, each.storedKey, each.serverKey, each.iterations])
  return createHash('sha256').update(JSON.stringify(fields)).digest('base64url').slice(0, 22)
}

/** The id of the cluster from which the user was copied. Null if it was created or changed in this cluster. */
export function originOf(users: ClusterUsers, user: string): string | null {
  const copy = users.mirrors.userCopies.get(user)
  return copy !== undefined && copy.digest === digestOf(users, user) ? copy.sourceClusterId : null
}

/** Like `originOf`, but null unless a standby is still following that cluster. */
export function followedOriginOf(users: ClusterUsers, user: string): string | null {
  const origin = originOf(users, user)
  const links = [...users.mirrors.links.values()].filter(({ isStandby, isPromoted }) => isStandby && !isPromoted)
  return links.some(({ sourceClusterId }) => sourceClusterId === origin) ? origin : null
}

/**
 * The source's users to copy. Omits those that the source itself copies from this cluster, because a user that is
 * deleted here would otherwise return. The exception is a user that each cluster has as a copy of the other's, as
 * during a switch back: omitting it would delete it in both.
 */
export function sourceUserNames({ local, source }: UserComparison): string[] {
  return [...source.scramUsers.names()].filter(
    user => followedOriginOf(source, user) !== local.clusterId || originOf(local, user) === source.clusterId
  )
}

/** The records that create, update and delete the copies, by user. */
export function copyRecords(comparison: UserComparison): Map<string, MetadataRecord[]> {
  const { local, source, privileged } = comparison
  const wanted = new Set(sourceUserNames(comparison))
  const changes = new Map<string, MetadataRecord[]>()
  for (const user of new Set([...wanted, ...local.mirrors.userCopies.keys()])) {
    const current = digestOf(local, user)
    const digest = wanted.has(user) ? digestOf(source, user) : null
    const isCopy = originOf(local, user) === source.clusterId
    // A privileged name gets no new credential, but the deletion of its copy still arrives.
    const mayChange = (isCopy || current === null) && (digest === null || !privileged.has(user))
    // An orphan was copied from a cluster that this one no longer follows, as after a failover to another standby. It
    // follows the new source if that has the same credentials.
    const isOrphan = !isCopy && originOf(local, user) !== null && followedOriginOf(local, user) === null
    const isAdopted = isOrphan && digest === current && !privileged.has(user)
    if ((mayChange && digest !== current) || isAdopted) changes.set(user, userRecords(comparison, user, digest))
    else if (!isCopy && local.mirrors.userCopies.get(user)?.sourceClusterId === source.clusterId)
      changes.set(user, [{ type: 'mirror-user', user, copy: null }])
  }
  return changes
}

/** With a null `digest`, the records delete the user. */
function userRecords({ local, source }: UserComparison, user: string, digest: string | null): MetadataRecord[] {
  const credentials = [...SCRAM_CODES.values()].flatMap((mechanism): MetadataRecord[] => {
    const credential = digest === null ? null : (source.scramUsers.find(user, mechanism) ?? null)
    const isAbsent = credential === null && local.scramUsers.find(user, mechanism) === undefined
    return isAbsent ? [] : [{ type: 'scram-user', user, mechanism, credential }]
  })
  const copy = digest === null ? null : { sourceClusterId: source.clusterId, digest }
  return [...credentials, { type: 'mirror-user', user, copy }]
}

/**
 * The records with which an old primary treats its users as copies, if the new primary had copied their current
 * credentials. The changes and deletions since the promotion then arrive here.
 */
export function inheritanceRecords({ local, source, privileged }: UserComparison): MetadataRecord[] {
  return [...source.mirrors.userCopies]
    .filter(([user, copy]) => copy.sourceClusterId === local.clusterId && copy.digest === digestOf(local, user))
    .filter(([user]) => !privileged.has(user) && followedOriginOf(local, user) === null)
    .map(([user, { digest }]) => ({ type: 'mirror-user', user, copy: { sourceClusterId: source.clusterId, digest } }))
}
