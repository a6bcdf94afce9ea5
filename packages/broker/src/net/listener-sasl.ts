// Creates the SASL authentication of a listener from its settings, the users and the identity provider.
import { dynamicLayers } from '../config/dynamic.ts'
import { resolveListener } from '../config/listener-settings.ts'
import type { Config } from '../config/load.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { Authentication, type AuthenticationReporter, type SaslConfig } from '../security/sasl/authentication.ts'
import { parseJaas, usersOfJaas } from '../security/sasl/jaas.ts'
import type { MechanismName, SaslServer } from '../security/sasl/mechanism.ts'
import { oauthBearer, type VerifyToken } from '../security/sasl/oauth-bearer.ts'
import { type CheckPassword, checkPassword, passwordIdOf, plain } from '../security/sasl/plain.ts'
import { scram } from '../security/sasl/scram.ts'
import type { Session } from '../security/session.ts'
import type { OauthOptions } from './listener-oauth.ts'

export interface SaslOptions extends OauthOptions {
  readonly config: Config
  readonly image: MetadataImage
  /** HTTP clients can only send their password, so SCRAM then also enables PLAIN for its users. */
  readonly isHttp?: boolean
  /** Creates the callbacks that report one connection's authentication. `isUser` tests whether a username exists. */
  readonly reporterOf: (session: Session, isUser: (name: string) => boolean) => AuthenticationReporter
}

export interface Authenticate {
  /** Creates the SASL state machine of a new connection. */
  (session: Session): Authentication
  /** Changes whenever the password that PLAIN accepts for the user is set. Null if there is no such user. */
  readonly passwordIdOf: (user: string) => string | null
}

/** Rejects with a message for the operator. */
export async function createSasl(listener: string, options: SaslOptions): Promise<Authenticate> {
  const { config, clock, image, reporterOf } = options
  const layers = dynamicLayers(config, image)
  const listenerSettings = resolveListener(config, layers, listener)
  const settingsOf = (mechanism: MechanismName) => resolveListener(config, layers, listener, mechanism)
  const enabled = listenerSettings['sasl.enabled.mechanisms']
  const addsPlain = options.isHttp === true && enabled.some(each => each.startsWith('SCRAM-'))
  const mechanisms = addsPlain ? [...enabled, 'PLAIN' as const] : enabled
  if (mechanisms.length === 0) throw new Error(`listener ${listener}: sasl.enabled.mechanisms is empty`)
  const listed = jaasUsers(listener, enabled.includes('PLAIN') ? settingsOf('PLAIN')['sasl.jaas.config'] : '')
  const verifyToken = mechanisms.includes('OAUTHBEARER')
    ? await (await import('./listener-oauth.ts')).openTokenVerifier(listener, settingsOf('OAUTHBEARER'), options)
    : null
  const checkNow: CheckPassword = (user, password) => checkPassword(user, password, { listed, scram: image.scramUsers })
  const check = options.isHttp === true ? oneAtATime(checkNow) : checkNow
  const servers: Readonly<Record<MechanismName, () => SaslServer>> = {
    PLAIN: () => plain(check),
    'SCRAM-SHA-256': () => scram('SCRAM-SHA-256', image.scramUsers),
    'SCRAM-SHA-512': () => scram('SCRAM-SHA-512', image.scramUsers),
    OAUTHBEARER: () => oauthBearer(verifyToken as VerifyToken)
  }
  const reauthMs = new Map(mechanisms.map(each => [each, settingsOf(each)['connections.max.reauth.ms']]))
  const rules: SaslConfig = {
    mechanisms,
    frameBytesMax: listenerSettings['sasl.server.max.receive.size'],
    reauthMs: mechanism => reauthMs.get(mechanism) ?? 0,
    failureDelayMs: listenerSettings['connection.failed.authentication.delay.ms'],
    begin: mechanism => servers[mechanism]()
  }
  const isUser = (name: string): boolean => listed.has(name) || image.scramUsers.mechanismsOf(name).length > 0
  const authenticate = (session: Session): Authentication =>
    new Authentication({
      rules,
      clock,
      reporter: reporterOf(session, isUser),
      onAuthenticated: principal => {
        session.principal = principal
      }
    })
  return Object.assign(authenticate, {
    passwordIdOf: (user: string) => passwordIdOf(user, { listed, scram: image.scramUsers })
  })
}

/** Any HTTP request can cause a check, and fsyncs wait in the same thread pool. */
function oneAtATime(check: CheckPassword): CheckPassword {
  let lastCheck: Promise<unknown> = Promise.resolve()
  return (user, password) => {
    const run = (): ReturnType<CheckPassword> => check(user, password)
    const result = lastCheck.then(run, run)
    lastCheck = result
    return result
  }
}

/** The PLAIN users of a JAAS entry; empty for another mechanism's entry. Throws a message for the operator. */
function jaasUsers(listener: string, jaas: string): ReadonlyMap<string, string> {
  const entry = parseJaas(jaas)
  if (jaas.trim() === '' || ('module' in entry && !entry.module.endsWith('.PlainLoginModule'))) return new Map()
  const users = usersOfJaas(jaas)
  if ('problem' in users) throw new Error(`listener ${listener}: sasl.jaas.config cannot be read: ${users.problem}`)
  return users
}
