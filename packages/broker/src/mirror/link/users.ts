// Copies the primary's SCRAM users to a standby. For any mirror, reports the users that cannot log in to this cluster.
import { readUsers, viaAnyBroker } from '@streambus/admin'
import { check } from '@streambus/client'
import { describeUserScramCredentialsApi, exportMetadataApi } from '@streambus/protocol'
import { apiError } from '../../controller/command-queue.ts'
import { type MetadataRecord, RecordCodec } from '../../metadata/records.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import { metadataLevelOf, type RpcHandlers, USER_COPY_VERSION } from '../../rpc/table.ts'
import type { ScramMechanism } from '../../security/sasl/scram-credential.ts'
import type { MirrorContext } from '../context.ts'
import { repeating, type Task, Workers } from '../workers.ts'
import {
  type CopyResult,
  commit,
  copyResult,
  errorText,
  isDenied,
  missingAcl,
  type Pass,
  problemsOf
} from './copy-result.ts'
import { isMorePermissive, localPrivilegedUsers, readPrivilegedUsers } from './privileged-users.ts'
import {
  clusterUsersOf,
  copyRecords,
  digestOf,
  followedOriginOf,
  inheritanceRecords,
  originOf,
  sourceUserNames,
  type UserComparison
} from './user-copies.ts'

const INTERVAL_MS = 15_000
/** Why a name is privileged, and how to end that. */
const LISTED = ["its name is in this cluster's super.users or admin.users", 'remove the name from that setting']
const PERMISSIVE = [
  "this cluster would allow it more than the primary's authorizer does",
  "give this cluster the primary's authorizer.class.name and allow.everyone.if.no.acl.found"
]
const CREATE_HERE = 'create it here with `streambus user add NAME`'

/** Lists the problems of the source's users that were last read, given this cluster's current users. */
type Report = () => MirrorProblem[]

/**
 * Whether a problem is only a warning. A missing user is one unless the mirror is a standby, which must be ready for
 * every client. Other mirrors often serve only some of the source's users.
 */
export function isWarning({ isStandby }: MirrorLink, { kind }: MirrorProblem): boolean {
  const warnings = ['users-unknown', 'user-local', 'open-access', 'source-throttled', 'offset-out-of-range']
  return warnings.includes(kind) || (kind === 'user-missing' && !isStandby)
}

export class Users {
  readonly services: RpcHandlers<'privilegedUsers'>
  readonly workers: Workers

  constructor(context: MirrorContext) {
    this.services = { privilegedUsers: async () => localPrivilegedUsers(context) }
    const isNeeded = (link: MirrorLink): boolean => context.isActiveController() && !link.isPromoted
    this.workers = new Workers(context, () => repeating(context, [periodicTask(context)]), isNeeded)
  }
}

function periodicTask(context: MirrorContext): Task {
  // A forced failover needs the last report, because the source is unreachable by then.
  let report: Report | null = null
  const failure = (error: unknown): MirrorProblem[] => [...problemsOf([copyFailure(error)]), ...(report?.() ?? [])]
  const reportMissing = async (pass: Pass): Promise<MirrorProblem[]> => {
    try {
      report = await readMissing(pass)
    } catch (error) {
      if (report === null || isDenied(error)) return unknownUsers(error)
    }
    return report()
  }
  const run = async (link: MirrorLink): Promise<MirrorProblem[]> => {
    const pass = { context, link, isDryRun: false }
    if (whyNotCopied(context, link) !== null) return [...outdatedCopies(pass), ...(await reportMissing(pass))]
    try {
      report = copyReport(pass, await copy(pass))
      return report()
    } catch (error) {
      if (!isDenied(error)) throw error
      return [...problemsOf([copyFailure(error)]), ...(await reportMissing(pass))]
    }
  }
  return { intervalMs: INTERVAL_MS, run, failure }
}

/** Null if the mirror copies users. */
function whyNotCopied({ image }: MirrorContext, { name, isStandby, copiesAcls }: MirrorLink): string | null {
  if (!isStandby) return `users are not copied; ${CREATE_HERE}`
  // Without the source's ACLs, a copied user would get the rights that this cluster's own ACLs grant to its name.
  if (!copiesAcls)
    return `users are copied only with ACLs; run \`streambus mirror alter ${name} --acls\`, or ${CREATE_HERE}`
  if (image.protocolVersion >= USER_COPY_VERSION) return null
  const command = `streambus feature set metadata.version=${metadataLevelOf(USER_COPY_VERSION)}`
  return `this cluster's metadata.version is too low to copy users; run \`${command}\` here, or ${CREATE_HERE}`
}

/** Copies the users now, if the mirror copies any. The findings name the users that it leaves alone. */
export async function copyUsers(pass: Pass): Promise<CopyResult[]> {
  if (whyNotCopied(pass.context, pass.link) !== null) return []
  const comparison = await copy(pass).catch(copyFailure)
  if ('outcome' in comparison) {
    const isHarmless = comparison.outcome === 'denied' && !(await needsCredentials(pass))
    return [isHarmless ? { ...comparison, outcome: 'skipped' } : comparison]
  }
  const { local, source } = comparison
  const changes = copyRecords(comparison)
  const isCopied = (user: string): boolean =>
    digestOf(local, user) === digestOf(source, user) ||
    changes.get(user)?.some(({ type }) => type === 'scram-user') === true
  const copied = new Set(sourceUserNames(comparison).filter(isCopied))
  const problems = copyReport(pass, comparison)().filter(({ subject }) => !copied.has(subject))
  return [
    ...Array.from(copied, user => copyResult('user', user, 'copied', 'its SCRAM credentials')),
    ...problems.map(({ subject, message }) => copyResult('user', subject, 'skipped', message))
  ]
}

/**
 * Whether a promotion must read the source's credentials, which requires ClusterAction. It must only if a copied user
 * may be outdated, or a user may be missing.
 */
async function needsCredentials(pass: Pass): Promise<boolean> {
  const copies = [...pass.context.image.mirrors.userCopies.values()]
  if (copies.some(({ sourceClusterId }) => sourceClusterId === pass.link.sourceClusterId)) return true
  return (await readMissing(pass).then(report => report(), unknownUsers)).length > 0
}

/** The findings of a dry run, if the mirror copies no users. */
export async function checkUsers(pass: Pass): Promise<CopyResult[]> {
  if (whyNotCopied(pass.context, pass.link) === null) return []
  const problems = await readMissing(pass).then(report => report(), unknownUsers)
  return problems.map(({ subject, message }) => copyResult('user', subject, 'skipped', message))
}

/** For the batch that starts a reverse mirror; see `inheritanceRecords`. */
export async function readInheritedUsers(context: MirrorContext, link: MirrorLink): Promise<MetadataRecord[]> {
  return whyNotCopied(context, link) === null ? inheritanceRecords(await compare(context, link)) : []
}

async function compare(context: MirrorContext, link: MirrorLink): Promise<UserComparison> {
  const response = await context.source(link).sendToAny(exportMetadataApi, { includeRecords: true, isForUsers: true })
  check("the source's users", response)
  const source = clusterUsersOf(response.clusterId, new RecordCodec().decodeAll(response.records))
  // A cluster without users need not wait for all its brokers.
  const hasUsers = source.scramUsers.size + source.mirrors.userCopies.size > 0
  const isPermissive = hasUsers && (await isMorePermissive(context, link))
  const names = isPermissive ? source.scramUsers.names() : hasUsers ? await readPrivilegedUsers(context) : []
  return { local: context.image, source, privileged: new Set(names), isPermissive }
}

async function copy(pass: Pass): Promise<UserComparison> {
  const { context, link } = pass
  const { userCopies, links } = context.image.mirrors
  const earlierCopies = new Map(userCopies)
  const comparison = await compare(context, link)
  await commit(pass, () => {
    if (whyNotCopied(context, links.get(link.name) ?? link) !== null) return []
    const changes = copyRecords(comparison)
    // A concurrent pass may have read the source later, and this one must not restore an older password.
    const isStale = [...changes.keys()].some(user => userCopies.get(user)?.digest !== earlierCopies.get(user)?.digest)
    return isStale ? apiError('REQUEST_TIMED_OUT', 'a user has just changed; try again') : [...changes.values()].flat()
  })
  return comparison
}

function copyFailure(error: unknown): CopyResult {
  if (!isDenied(error)) return copyResult('user', '', 'failed', `cannot copy users: ${errorText(error)}`)
  const remedy = `${missingAcl('ClusterAction', 'the cluster')}, or must be in its super.users`
  return copyResult('user', '', 'denied', `cannot copy users: ${remedy}`)
}

function copyReport({ context, link }: Pass, comparison: UserComparison): Report {
  const names = sourceUserNames(comparison).filter(user => user !== context.sourceUser(link))
  return () => [...names.flatMap(user => copyProblem(comparison, user) ?? []), ...extraUsers(context, comparison)]
}

/**
 * Reports the users that only this cluster has. One may have been deleted at the primary, and a failover or a switch
 * would let it log in again.
 */
function extraUsers(context: MirrorContext, { local, source, privileged }: UserComparison): MirrorProblem[] {
  const expected = new Set([...source.scramUsers.names(), ...privileged, ...localPrivilegedUsers(context)])
  const message =
    'only this cluster has the SCRAM user, and a switch would copy it to the other; if its access was revoked, ' +
    'run `streambus user delete NAME` here'
  return [...local.scramUsers.names()]
    .filter(user => !expected.has(user) && followedOriginOf(local, user) === null)
    .map(subject => ({ kind: 'user-local', subject, message }))
}

function copyProblem(comparison: UserComparison, subject: string): MirrorProblem | null {
  const { local, source, privileged, isPermissive } = comparison
  const [cause, correction] = isPermissive ? PERMISSIVE : LISTED
  const isCopy = originOf(local, subject) === source.clusterId
  const isPrivileged = privileged.has(subject)
  if (isCopy && isPrivileged) {
    const remedy = `give it this cluster's own password with \`streambus user set-password NAME\`, or ${correction}`
    const message = `the copied SCRAM user gets no more password changes, because ${cause}; ${remedy}`
    return { kind: 'user-privileged', subject, message }
  }
  const digest = digestOf(local, subject)
  if (isCopy || digest === digestOf(source, subject)) return null
  const reason = isPrivileged
    ? `${cause}; ${CREATE_HERE}, or ${correction}`
    : digest === null
      ? 'it is not copied yet; wait, or resume the mirror if it is paused'
      : 'this cluster has its own user of that name; to have it copied, run `streambus user delete NAME` here'
  const missing = missingUser(local, subject, source.scramUsers.mechanismsOf(subject), reason)
  const remedy = `${cause}, so it is never copied; give its clients the password of this cluster`
  const message = `the SCRAM user's password may differ from the source's: ${isPrivileged ? remedy : reason}`
  return missing ?? { kind: 'user-local', subject, message }
}

/** The copies that a standby has stopped following, which would keep a password that the primary has revoked. */
function outdatedCopies({ context, link }: Pass): MirrorProblem[] {
  const { image } = context
  const isUpdating = (other: MirrorLink): boolean =>
    other.sourceClusterId === link.sourceClusterId && !other.isPromoted && whyNotCopied(context, other) === null
  const message =
    `the copied SCRAM user gets no more password changes or deletions; run \`streambus mirror alter ${link.name} ` +
    '--acls`, or replace it with `streambus user set-password NAME`, or delete it'
  const copies =
    link.isStandby && ![...image.mirrors.links.values()].some(isUpdating) ? [...image.mirrors.userCopies.keys()] : []
  return copies
    .filter(user => originOf(image, user) === link.sourceClusterId)
    .map(subject => ({ kind: 'user-outdated', subject, message }))
}

/** Compares names and mechanisms, which needs no access to the credentials. Omits the mirror's own user. */
async function readMissing({ context, link }: Pass): Promise<Report> {
  const { source, sourceUser, image } = context
  const sender = viaAnyBroker(source(link))
  if ((await sender.versionOf(describeUserScramCredentialsApi)) === null) {
    // A source without this API may have no SCRAM at all (Kafka in KRaft mode before 3.5), or users that it cannot list
    // (Redpanda 24). Such users are assumed only if the mirror itself logs in with a password.
    if (sourceUser(link) === undefined) return () => []
    throw new Error("the source has no API that lists them; create its clients' users with `streambus user add`")
  }
  const users = await readUsers(sender)
  users.delete(sourceUser(link) ?? '')
  const reason = whyNotCopied(context, link) ?? `the mirror may not read its credentials; allow that, or ${CREATE_HERE}`
  return () => [...users].flatMap(([user, mechanisms]) => missingUser(image, user, mechanisms, reason) ?? [])
}

function missingUser(
  { scramUsers }: UserComparison['local'],
  subject: string,
  mechanisms: readonly ScramMechanism[],
  reason: string
): MirrorProblem | null {
  const missing = mechanisms.filter(mechanism => scramUsers.find(subject, mechanism) === undefined).join(' or ')
  const message = `the SCRAM user of the source cannot log in to this cluster with ${missing}, because ${reason}`
  return missing === '' ? null : { kind: 'user-missing', subject, message }
}

function unknownUsers(error: unknown): MirrorProblem[] {
  const cause = isDenied(error) ? missingAcl('Describe', 'the cluster') : errorText(error)
  const message = `SCRAM users are not copied, and the mirror cannot check which are missing here: ${cause}`
  return [{ kind: 'users-unknown', subject: '', message }]
}
