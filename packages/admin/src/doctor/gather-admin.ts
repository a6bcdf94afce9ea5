// Collects facts for `doctor` from a broker's admin port: its health and two scrapes of its metrics.
import type { Clock } from '@streambus/base'
import { waitAtMost } from '@streambus/base/wait'
import { type AdminAddress, getJson, LoginRequiredError, requestJson } from '../monitoring/admin-http.ts'
import { listAdminClients } from '../monitoring/clients.ts'
import { readDiagnosis } from '../monitoring/diagnosis.ts'
import { listAdminGroups } from '../monitoring/groups.ts'
import type { TimedScrape } from '../monitoring/metrics.ts'
import { FRESH_SCRAPE_TIMEOUT_MS, takeNewerScrape, takeScrape } from '../monitoring/scrape.ts'
import {
  type AdminFacts,
  type Attempt,
  attempt,
  type GroupFacts,
  type HealthFacts,
  type PortFacts,
  type RemoteFacts
} from './facts.ts'

const REMOTE_PATH = '/api/v1/remote-storage'
/** A login is rejected within this time. A slower response waits for a broker that hangs. */
const REJECTION_MS = 1_000

export interface AdminOptions {
  readonly address: AdminAddress
  readonly clock: Clock
  /** Timeout per request. */
  readonly limitMs: number
  /** Interval between the two scrapes. */
  readonly intervalMs: number
}

/** Reads the broker's health, its ports, the diagnosis and two scrapes of its metrics. Never rejects. */
export async function gatherAdmin(options: AdminOptions): Promise<AdminFacts> {
  const { address, clock, limitMs, intervalMs } = options
  const limit = { clock, limitMs: 2 * limitMs }
  const firstLogin = attempt('/api/v1/cluster', () => portsOf(options), limit)
  // A few rejected logins block this machine's address, for administrators too. So try one API route first.
  const afterLogin = async <Value>(path: string, read: () => Promise<Value>): Promise<Attempt<Value>> => {
    const { error } = (await waitAtMost(clock, REJECTION_MS, firstLogin)) ?? {}
    return error instanceof LoginRequiredError ? { value: null, error } : attempt(path, read, limit)
  }
  const [health, ports, diagnosis, remote, clients, metrics] = await Promise.all([
    attempt('/health', () => healthOf(options), limit),
    firstLogin,
    afterLogin('/api/v1/diagnosis', () => readDiagnosis({ address, timeoutMs: limitMs })),
    afterLogin(REMOTE_PATH, () => remoteOf(options)),
    afterLogin('/api/v1/clients', () => listAdminClients({ address, timeoutMs: limitMs })),
    attempt('/metrics', () => metricsOf(options), {
      clock,
      limitMs: 2 * limitMs + intervalMs + FRESH_SCRAPE_TIMEOUT_MS
    })
  ])
  const facts = { address, health, ports, diagnosis, remote, clients, metrics }
  if (diagnosis.value !== null || diagnosis.error !== null) return facts
  return { ...facts, groups: await attempt('/api/v1/groups', () => groupsOf(options), limit) }
}

async function groupsOf({ address, limitMs: timeoutMs }: AdminOptions): Promise<GroupFacts | null> {
  const { groups, missingBrokers } = await listAdminGroups({ address, timeoutMs })
  if (missingBrokers === null) return null
  const headrooms = groups.flatMap(({ group, headroomSeconds: seconds }) =>
    seconds === null ? [] : { group, seconds }
  )
  return { groups, headrooms, missingBrokers }
}

async function remoteOf({ address, limitMs }: AdminOptions): Promise<RemoteFacts | null> {
  const { status, json } = await requestJson(address, { path: REMOTE_PATH }, limitMs)
  if (status === 404) return null
  if (status !== 200) throw new Error(`${REMOTE_PATH} responded with HTTP ${status}`)
  const body = json as { remote_storage?: RemoteFacts | null; missing_brokers?: number[] }
  return body.remote_storage ? { ...body.remote_storage, missingBrokers: body.missing_brokers ?? [] } : null
}

async function portsOf({ address, limitMs }: AdminOptions): Promise<readonly PortFacts[]> {
  const body = (await getJson(address, '/api/v1/cluster', limitMs)) as { this_broker?: { ports?: PortFacts[] } } | null
  return body?.this_broker?.ports ?? []
}

async function healthOf(options: AdminOptions): Promise<HealthFacts> {
  const { address, clock, limitMs } = options
  const sentMs = clock.wallMs()
  const body = await getJson(address, '/health?verbose=1', limitMs)
  const receivedMs = clock.wallMs()
  if (typeof body !== 'object' || body === null || !('checks' in body)) throw notAnAdminPortError()
  const { status, timestamp, checks, log_dirs: logDirs } = body as Record<string, unknown>
  if (typeof checks !== 'object' || checks === null) throw notAnAdminPortError()
  return {
    status: String(status),
    timestamp: typeof timestamp === 'string' ? timestamp : '',
    sentMs,
    receivedMs,
    newLogDirs: newLogDirs(logDirs),
    checks: Object.entries(checks).map(([name, value]) => ({ name, ...checkOf(value) }))
  }
}

function newLogDirs(directories: unknown): readonly string[] {
  if (!Array.isArray(directories)) return []
  return (directories as Record<string, unknown>[]).filter(each => each['new'] === true).map(({ path }) => String(path))
}

/** Parses one health check: an object in the verbose health response, and 'ok' or a message in the plain one. */
function checkOf(value: unknown): { readonly status: string; readonly message: string } {
  if (typeof value === 'object' && value !== null) {
    const { status, message } = value as Record<string, unknown>
    return { status: String(status), message: typeof message === 'string' ? message : '' }
  }
  const [, state, rest] = /^(warning|degraded): (.*)$/s.exec(String(value)) ?? []
  if (state !== undefined) return { status: state, message: rest ?? '' }
  return value === 'ok' ? { status: 'ok', message: '' } : { status: 'error', message: String(value) }
}

function notAnAdminPortError(): Error {
  return new Error('the /health response has no checks, so this is not a StreamBus admin port')
}

async function metricsOf(
  options: AdminOptions
): Promise<{ readonly before: TimedScrape; readonly after: TimedScrape }> {
  const { address, clock, limitMs: timeoutMs, intervalMs } = options
  const before = await takeScrape({ address, clock, timeoutMs })
  await new Promise<void>(resolve => void clock.after(intervalMs, resolve))
  return { before, after: await takeNewerScrape(before, { address, clock, timeoutMs }) }
}
