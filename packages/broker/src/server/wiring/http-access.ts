// Creates the authentication and authorization that the admin port and the schema registry's port share.
import type { Clock, Disk } from '@streambus/base'
import type { BrokerMetrics } from '@streambus/metrics'
import type { Config } from '../../config/load.ts'
import { superUsersOf } from '../../config/settings/access.ts'
import { ADMIN_TOKEN } from '../../config/settings/admin.ts'
import type { Commands } from '../../controller/controller.ts'
import { cachedCallerAccess } from '../../http/caller-cache.ts'
import type { AdminServerOptions } from '../../http/server.ts'
import { Tokens } from '../../http/tokens.ts'
import { AdminUsers, type Role } from '../../http/users.ts'
import type { AuditEvents } from '../../observability/audit/audit-events.ts'
import type { Log } from '../../observability/logs/log.ts'
import type { RepeatedLines } from '../../observability/logs/repeated-lines.ts'
import type { HttpPolicy } from '../../security/acl/http-access.ts'
import { checkPassword } from '../../security/sasl/credentials.ts'
import { accessProbe, authorizerOf } from './access.ts'

export interface HttpAccessOptions {
  readonly config: Config
  readonly disk: Disk
  readonly clock: Clock
  readonly log: Log
  readonly repeated: RepeatedLines
  readonly audit: AuditEvents | null
  readonly metrics: BrokerMetrics
  /** Null while the broker starts or stops. */
  readonly running: () => { readonly controller: Commands } | null
}

type HttpSecurity = Required<Pick<AdminServerOptions, 'tokens' | 'users' | 'accessOf'>>

/** Throws a message for the operator if the token file is unusable. */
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
  let loaded: ReturnType<HttpPolicy['current']> = null
  const current: HttpPolicy['current'] = () => {
    const image = running()?.controller.image
    const authorizer = loaded === null && image !== undefined ? authorizerOf(values, image.acls) : null
    if (image !== undefined && authorizer !== null) {
      loaded = { authorizer, rules: image.acls, probe: accessProbe({ ...options, image, log: log.named('security') }) }
    }
    return loaded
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
  const listed = config.values['admin.users'].map(each => each.split(':') as [string, Role])
  const check = async (user: string, password: string): Promise<boolean | null> => {
    const image = running()?.controller.image
    return image === undefined ? null : checkPassword(user, password, { listed: new Map(), scram: image.scramUsers })
  }
  return new AdminUsers({ roles: new Map(listed), check, clock, isMetricsOpen: config.values['admin.metrics.open'] })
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
