// Connects the console's admin tasks to the running broker. Their code is loaded by the first request.
import type { AdminChange, ConsoleAnswer } from '@streambus/console'
import type { ConfigValues } from '../../config/schema.ts'
import type { RegistryResult } from '../../http/console/changes/context.ts'
import type { MountedApi, MountedRequest } from '../../http/mounted.ts'
import type { AuditEvents } from '../../observability/audit-events.ts'
import { clientText, type Log } from '../../observability/log.ts'
import type { Running } from './running.ts'

const ROUTES = '/console/api/admin/'
const CLIENT_ID = 'streambus-console'
/** The audit log gets the other changes from the request pipeline, as `change` events. */
const SCHEMA_CHANGES: readonly AdminChange['kind'][] = ['register-schema', 'set-compatibility', 'delete-schema']

export type AdminParts = Pick<Running, 'controller' | 'replicaSizes' | 'configs' | 'settingsOf' | 'peers' | 'connector'>

export interface ConsoleAdminOptions {
  readonly settings: () => ConfigValues
  readonly log: Log
  readonly audit: AuditEvents | null
  readonly schemas: { readonly mounted: MountedApi }
  /** The advertised `host:port` of the first listener. */
  readonly kafkaAddress: () => string
  /** Null during startup and shutdown. */
  readonly running: () => AdminParts | null
}

export function isConsoleAdminPath(path: string): boolean {
  return path.startsWith(ROUTES)
}

export async function handleConsoleAdmin(
  options: ConsoleAdminOptions,
  request: MountedRequest
): Promise<ConsoleAnswer> {
  const [{ handleAdminRequest }, { adminTasks }] = await Promise.all([
    import('@streambus/console'),
    import('../../http/console/changes/admin-tasks.ts')
  ])
  const running = options.running()
  if (running === null) return handleAdminRequest(request, null)
  const { principal, client: host, access } = request
  const settings = options.settings()
  const tasks = adminTasks({
    image: running.controller.image,
    configs: running.configs,
    settings,
    minInSyncOf: topic => running.settingsOf(topic).minInsyncReplicas,
    principal,
    connection: running.connector.connect({ principal, host, listener: 'ADMIN' }, CLIENT_ID),
    registry: (method, target, body) => callRegistry(options.schemas.mounted, { ...request, method }, target, body),
    isAllowedOverHttp: (operation, type, name) => access?.isAllowed(operation, type, name) ?? true,
    replicaSizes: (brokerId, partitions) => running.replicaSizes.of(brokerId, partitions),
    bootstrap: options.kafkaAddress(),
    catchUp: () => running.peers.isUpToDate(),
    onApplied({ kind }, message) {
      const fields = { ...request.caller, change: kind, result: clientText(message) }
      options.log.named('admin.console').info('change applied in the console', { event: 'console_change', ...fields })
      if (SCHEMA_CHANGES.includes(kind)) options.audit?.consoleChanged('schema changed', fields)
    }
  })
  return handleAdminRequest(request, tasks)
}

async function callRegistry(
  registry: MountedApi,
  request: MountedRequest,
  target: string,
  body: unknown
): Promise<RegistryResult> {
  const [path = '', query] = target.split('?')
  const sent = { path, query: new URLSearchParams(query), accept: 'application/json', body: JSON.stringify(body) ?? '' }
  const { status, text } = await registry.handle({ ...request, ...sent })
  return { status, body: JSON.parse(text) }
}
