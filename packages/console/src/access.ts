// The ACLs, SCRAM users and quotas for the Access page, and the authorizer's decision on a request. No secrets.
import type { Acl, QuotaEntity } from '@streambus/admin/changes'
import type { BrokerFacts } from './broker-facts.ts'
import { bootstrapOf } from './cluster.ts'
import { ROWS_MAX } from './groups.ts'
import { type ConsoleResponse, errorResponse, json } from './http.ts'
import { type TimeSliceHost, timeSlicer } from './time-slice.ts'

export interface AccessUser {
  readonly name: string
  readonly mechanisms: readonly string[]
}

export interface AccessQuota {
  /** A description of the quota entity, such as `user alice, default client id`. */
  readonly holder: string
  readonly entity: QuotaEntity
  /** The limits by quota key, such as `producer_byte_rate`. */
  readonly limits: Readonly<Record<string, number>>
}

/** A request to authorize, with operation and resource type spelled as in `streambus acl test`. */
export interface AccessTestRequest {
  readonly principal: string
  readonly operation: string
  readonly type: string
  readonly name: string
  /** The client's IP address. Empty stands for an address that no ACL names. */
  readonly host: string
}

export interface Verdict {
  readonly isAllowed: boolean
  /** Explains the decision, naming the ACL that allowed or denied the request. */
  readonly text: string
}

/** What the console reads of a broker's access control. */
export interface AccessFacts {
  /** Whether the broker has an authorizer. */
  readonly isOn: boolean
  readonly superUsers: readonly string[]
  /** `allow.everyone.if.no.acl.found`. */
  readonly allowsUnruled: boolean
  readonly operations: readonly string[]
  rules(): Iterable<Acl>
  users(): Iterable<AccessUser>
  quotas(): Iterable<AccessQuota>
  /** Authorizes a test request. Null if there is no authorizer, or the operation or resource type is unknown. */
  decide(request: AccessTestRequest): Verdict | null
}

/** The first rows that match a search, with the counts of matching and of all rows. */
export interface SearchResult<Row> {
  readonly rows: readonly Row[]
  readonly found: number
  readonly total: number
  /** Why the caller may not see the rows. */
  readonly problem?: string
}

export interface AccessPage extends Pick<AccessFacts, 'isOn' | 'superUsers' | 'allowsUnruled' | 'operations'> {
  /** The broker's address, for the equivalent CLI commands. */
  readonly bootstrap: string
  readonly rules: SearchResult<Acl>
  readonly users: SearchResult<AccessUser>
  readonly quotas: SearchResult<AccessQuota>
}

export interface AccessSources extends TimeSliceHost {
  readonly facts: BrokerFacts
  /** Null while the broker starts or stops. */
  readonly access: () => AccessFacts | null
  /** Why the caller's ACLs hide the quotas; null if they do not. Default: there are no ACLs. */
  readonly quotasRefusal?: () => string | null
}

const ROUTE = '/console/api/access'
const NOT_RUNNING = 'The broker is starting or shutting down.'

export async function accessPage(sources: AccessSources, find: string): Promise<ConsoleResponse> {
  const access = sources.access()
  if (access === null) return errorResponse(ROUTE, 503, NOT_RUNNING)
  const { isOn, superUsers, allowsUnruled, operations } = access
  const problem = sources.quotasRefusal?.() ?? null
  const page: AccessPage = {
    isOn,
    superUsers,
    allowsUnruled,
    operations,
    bootstrap: bootstrapOf(sources.facts),
    rules: await searchRows(sources, access.rules(), find, rule => [
      rule.resourceType,
      rule.resourceName,
      rule.patternType,
      rule.principal,
      rule.operation
    ]),
    users: await searchRows(sources, access.users(), find, ({ name }) => [name]),
    quotas:
      problem !== null
        ? { rows: [], found: 0, total: 0, problem }
        : await searchRows(sources, access.quotas(), find, ({ holder }) => [holder])
  }
  return json(ROUTE, page)
}

export function accessVerdict({ access }: AccessSources, query: URLSearchParams): ConsoleResponse {
  const facts = access()
  if (facts === null) return errorResponse(ROUTE, 503, NOT_RUNNING)
  const [principal = '', operation = '', type = '', name = '', host = ''] = ['who', 'do', 'on', 'name', 'from'].map(
    each => query.get(each)?.trim()
  )
  if (principal === '' || (name === '' && type !== 'cluster'))
    return errorResponse(ROUTE, 400, 'Enter a principal and a resource name.')
  const verdict = facts.decide({ principal, operation, type, name, host })
  return verdict === null
    ? errorResponse(ROUTE, 400, 'The operation or resource type is unknown, or there is no authorizer.')
    : json(ROUTE, verdict)
}

/**
 * `textsOf` returns the fields to search and sort by. Only the first rows are kept during the scan, to bound memory.
 */
async function searchRows<Row>(
  host: TimeSliceHost,
  allRows: Iterable<Row>,
  find: string,
  textsOf: (row: Row) => readonly string[]
): Promise<SearchResult<Row>> {
  const yieldIfDue = timeSlicer(host)
  const searchText = find.toLowerCase()
  let matches: { readonly row: Row; readonly order: string }[] = []
  const firstMatches = (): typeof matches => matches.sort((a, b) => (a.order < b.order ? -1 : 1)).slice(0, ROWS_MAX)
  let found = 0
  let total = 0
  for (const row of allRows) {
    await yieldIfDue()
    total++
    const texts = textsOf(row)
    if (!texts.some(text => text.toLowerCase().includes(searchText))) continue
    found++
    matches.push({ row, order: texts.join('\0') })
    if (matches.length >= 2 * ROWS_MAX) matches = firstMatches()
  }
  return { rows: firstMatches().map(({ row }) => row), found, total }
}
