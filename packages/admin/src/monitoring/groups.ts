// Reads the lag and status of the cluster's consumer groups from the admin API of any broker.
import type { LagEvaluation, LagReason } from '@streambus/diagnosis/lag'
import { type AdminRequest, getJson, inCamelCase } from './admin-http.ts'
import type { AdminFates } from './fates.ts'

/** A consumer group as the admin API reports it. Null values are unknown. */
export interface AdminGroup extends LagEvaluation {
  readonly group: string
  /** Records that a consumer would receive. */
  readonly lag: number | null
  readonly members: number | null
  /** Time until retention may delete an unread record; null if that is unknown or will never happen. */
  readonly headroomSeconds: number | null
  /** The topics that the group has left, but still has offsets for. */
  readonly unsubscribedTopics?: readonly string[]
  /** Set if `lag` includes partitions without a commit, such as one that was added while the group was stopped. */
  readonly hasUncommitted?: boolean
  /** Absent if the cluster does not record fates. */
  readonly fates?: AdminFates
}

export interface AdminGroups {
  readonly groups: readonly AdminGroup[]
  /** Brokers whose groups or log ends are missing. Null for an older release, which lists only its own groups. */
  readonly missingBrokers: readonly number[] | null
}

interface GroupJson {
  readonly group: string
  readonly members: number | readonly unknown[]
  readonly lag: number | null
  /** Absent in older releases. */
  readonly hidden_offsets?: number | null
  readonly retention_headroom_seconds?: number | null
  readonly fates?: object | null
  readonly uncommitted?: readonly unknown[]
  readonly unsubscribed_topics?: readonly string[]
  readonly reason?: (Omit<LagReason, 'clients'> & { readonly clients: readonly ClientJson[] }) | null
  readonly lag_seconds: number | null
  readonly status: string | null
  readonly trend: { readonly direction: LagEvaluation['trend'] } | null
  readonly offsets?: readonly { readonly topic: string; readonly retention_headroom_seconds: number | null }[]
}

interface ClientJson {
  readonly client_id: string
  readonly user: string | null
  readonly host: string | null
}

interface PageJson {
  readonly groups?: readonly GroupJson[]
  readonly next_after?: string | null
  readonly missing_brokers?: readonly number[]
  readonly message?: string
}

/**
 * Up to this many groups are requested one by one, which returns their current lag. The list of all groups has only the
 * lag that the broker last sampled.
 */
const INDIVIDUAL_REQUESTS_MAX = 20

/** Throws UnreachableError, or the API's error message. */
export async function listAdminGroups({ address, timeoutMs }: AdminRequest): Promise<AdminGroups> {
  const pages: PageJson[] = []
  for (let cursor: string | null = ''; cursor !== null;) {
    const query = cursor === '' ? '' : `?after=${encodeURIComponent(cursor)}`
    const page = (await getJson(address, `/api/v1/groups${query}`, timeoutMs)) as PageJson
    if (page.groups === undefined) throw new Error(page.message ?? '/api/v1/groups did not return a list of groups')
    pages.push(page)
    cursor = page.next_after ?? null
  }
  const missingIds = [...new Set(pages.flatMap(page => page.missing_brokers ?? []))].sort((a, b) => a - b)
  return {
    groups: pages.flatMap(({ groups = [] }) => groups.map(groupOf)),
    missingBrokers: pages[0]?.missing_brokers === undefined ? null : missingIds
  }
}

/** The groups that the API knows, by id. Empty if the admin port belongs to another cluster. */
export async function findAdminGroups(
  request: AdminRequest,
  { groupIds, clusterId }: { readonly groupIds: readonly string[]; readonly clusterId: string | null }
): Promise<ReadonlyMap<string, AdminGroup>> {
  const cluster = (await getJson(request.address, '/api/v1/cluster', request.timeoutMs)) as { cluster_id?: string }
  if (cluster.cluster_id !== clusterId) return new Map()
  const groups =
    groupIds.length > INDIVIDUAL_REQUESTS_MAX
      ? (await listAdminGroups(request)).groups
      : (await Promise.all(groupIds.map(id => getGroup(request, id)))).filter(json => json !== null).map(groupOf)
  return new Map(groups.map(each => [each.group, each]))
}

async function getGroup({ address, timeoutMs }: AdminRequest, groupId: string): Promise<GroupJson | null> {
  const json = (await getJson(address, `/api/v1/groups/${encodeURIComponent(groupId)}`, timeoutMs)) as GroupJson
  return typeof json.group === 'string' ? json : null
}

function groupOf(json: GroupJson): AdminGroup {
  const { group, members, lag, hidden_offsets: hiddenOffsets = 0, lag_seconds: lagSeconds, status, trend } = json
  const clients = json.reason?.clients.map(({ client_id: clientId, user, host }) => ({ clientId, user, host })) ?? []
  return {
    group,
    members: typeof members === 'number' ? members : members.length,
    lag,
    hiddenOffsets,
    lagSeconds,
    headroomSeconds: json.retention_headroom_seconds ?? null,
    status,
    trend: trend?.direction ?? null,
    ...(Boolean(json.uncommitted?.length) && { hasUncommitted: true }),
    ...(json.fates && { fates: inCamelCase(json.fates) as AdminFates }),
    ...(json.reason && { reason: { ...json.reason, clients }, unsubscribedTopics: json.unsubscribed_topics ?? [] })
  }
}
