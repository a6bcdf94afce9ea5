// Sets up authentication, authorization and TLS for the admin port and the schema registry's port.
import type { Disk } from '@streambus/base'
import type { BrokerMetrics } from '@streambus/metrics'
import { authorizerOf } from '../config/authorizer.ts'
import { dynamicLayers } from '../config/dynamic.ts'
import type { Address } from '../config/listeners.ts'
import type { Config } from '../config/load.ts'
import { superUsersOf } from '../config/settings/access.ts'
import { ADMIN_TOKEN } from '../config/settings/admin.ts'
import type { Commands } from '../controller/controller.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { CertificateReloader, type CertificateReloaderOptions, hasTlsSettings } from '../net/certificate-reloader.ts'
import type { AuditEvents } from '../observability/audit/audit-events.ts'
import type { Log } from '../observability/logs/log.ts'
import { accessReporter, bindTls } from '../observability/metrics/security.ts'
import type { Telemetry } from '../observability/telemetry.ts'
import { CallerAccess, type HttpPolicy } from '../security/acl/http-access.ts'
import { checkPassword } from '../security/sasl/plain.ts'
import type { AdminServerOptions, AdminTls } from './server.ts'
import { Tokens } from './tokens.ts'
import { AdminUsers, type Role } from './users.ts'

export interface HttpAccessOptions extends Telemetry {
  readonly config: Config
  readonly disk: Disk
  readonly audit: AuditEvents | null
  /** Returns the running broker's parts, or null during startup and shutdown. */
  readonly running: () => { readonly controller: Commands } | null
}

type HttpSecurity = Required<Pick<AdminServerOptions, 'tokens' | 'users' | 'accessOf'>>

/** Throws an error with a message for the operator if the token file is unusable. */
export function httpSecurity(listener: 'ADMIN' | 'SCHEMA_REGISTRY', options: HttpAccessOptions): HttpSecurity {
  const { values } = options.config
  const isAdmin = listener === 'ADMIN'
  const hasLogin = isAdmin || values['schema.registry.login.required']
  const hasUsers = isAdmin ? values['admin.users'].length > 0 : hasLogin
  return {
    tokens: openTokens(options, hasLogin),
    users: hasUsers ? usersOf(options) : null,
    accessOf: callerAccess(listener, options)
  }
}

function callerAccess(listener: string, options: HttpAccessOptions): HttpSecurity['accessOf'] {
  const { config, log, running } = options
  const { values } = config
  if (values['authorizer.class.name'] === '') return null
  let cachedPolicy: ReturnType<HttpPolicy['current']> = null
  const current: HttpPolicy['current'] = () => {
    const image = running()?.controller.image
    const authorizer = cachedPolicy === null && image !== undefined ? authorizerOf(values, image.acls) : null
    if (image !== undefined && authorizer !== null) {
      cachedPolicy = {
        authorizer,
        rules: image.acls,
        reporter: accessReporter({ ...options, image, log: log.named('security') })
      }
    }
    return cachedPolicy
  }
  const policy = {
    current,
    superUsers: superUsersOf(values['super.users']),
    requiresAllow: values['admin.acl.required']
  }
  return cachedCallerAccess(policy, listener)
}

/** Users have the same passwords as on the SASL listeners. */
function usersOf({ config, clock, running }: HttpAccessOptions): AdminUsers {
  const userRoles = config.values['admin.users'].map(each => each.split(':') as [string, Role])
  const check = async (user: string, password: string): Promise<boolean | null> => {
    const image = running()?.controller.image
    return image === undefined ? null : checkPassword(user, password, { listed: new Map(), scram: image.scramUsers })
  }
  return new AdminUsers({ roles: new Map(userRoles), check, clock, isMetricsOpen: config.values['admin.metrics.open'] })
}

function openTokens({ config, disk, clock, log, repeated }: HttpAccessOptions, isUsed: boolean): Tokens {
  const listed = isUsed ? config.values['admin.tokens'] : []
  const filePath = (isUsed && config.values['admin.tokens.file']) || null
  const onProblem = (problem: string): void => {
    const message = `${problem}; none of its tokens is accepted`
    const fields = { event: 'admin_tokens_lost' }
    repeated.remind('admin-tokens', { log: log.named('admin'), level: 'error', message, fields })
  }
  const tokens = new Tokens({ listed, filePath, format: ADMIN_TOKEN, disk, clock, onProblem })
  const problem = tokens.problem()
  if (problem !== null) throw new Error(problem)
  return tokens
}

export function warnOfOpenAddress({ host }: Address, tokens: Tokens, log: Log): void {
  const logLevelText = tokens.isConfigured ? '' : ', and change log levels: set admin.tokens'
  const message = `admin.listener is bound to ${host || 'all addresses'}: any client that can connect can see topics, groups and metrics${logLevelText}`
  log.warn(message, { event: 'open_listener', host })
}

const CALLERS_MAX = 1_000

type Caller = ConstructorParameters<typeof CallerAccess>[1]

/** Reuses each caller's authorization state, which caches its decisions, across requests. */
function cachedCallerAccess(policy: HttpPolicy, listener: string): (caller: Caller) => CallerAccess {
  const accessByCaller = new Map<string, CallerAccess>()
  return caller => {
    const key = `${caller.host} ${caller.principal}`
    const access = accessByCaller.get(key) ?? new CallerAccess(policy, caller, listener)
    if (accessByCaller.size >= CALLERS_MAX) accessByCaller.clear()
    accessByCaller.set(key, access)
    return access
  }
}

export interface HttpsOptions extends Omit<CertificateReloaderOptions, 'image' | 'reporter'>, Pick<AdminTls, 'isOpen'> {
  readonly metrics: BrokerMetrics
  readonly log: Log
  readonly running: () => { readonly controller: { readonly image: MetadataImage } } | null
}

/** `listener` is the listener name in settings and metric labels. */
export async function httpsOf(listener: string, options: HttpsOptions): Promise<AdminTls> {
  const image = (): MetadataImage | null => options.running()?.controller.image ?? null
  const reporter = bindTls(options.metrics, options.log.named('net'), listener)
  const certificate = await CertificateReloader.open(listener, { ...options, image, reporter })
  let appliedSettings: string | null = null
  let isOverridden = false
  /** Whether dynamic TLS settings override the static ones. During shutdown, returns the last known result. */
  const hasDynamicTls = (): boolean => {
    if (image() !== null) isOverridden = hasTlsSettings(dynamicLayers(options.config, image()))
    return isOverridden
  }
  const provisionalSockets = new WeakSet<object>()
  // The admin port opens before the metadata is loaded, so each handshake first looks for new dynamic settings.
  const openStream: AdminTls['handshaker']['openStream'] = (tcpSocket, callbacks) => {
    const layers = Object.values(dynamicLayers(options.config, image()))
    const currentSettings = image() === null ? null : JSON.stringify(layers.map(layer => [...layer]))
    if (currentSettings !== appliedSettings) certificate.reload()
    appliedSettings = currentSettings
    if (hasDynamicTls() && certificate.isProvisional) {
      callbacks.rejected('the dynamic TLS settings are unusable, and the static ones could admit other clients')
      return tcpSocket.destroy()
    }
    const socket = certificate.acceptor.openStream(tcpSocket, callbacks)
    if (image() === null) provisionalSockets.add(socket)
    return socket
  }
  return {
    handshaker: { openStream },
    isOpen: options.isOpen,
    isOutdated: socket => provisionalSockets.has(socket) && hasDynamicTls(),
    close: () => certificate.stop()
  }
}
