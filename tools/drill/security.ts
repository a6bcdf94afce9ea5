// Alert drill with wrong passwords.
import { type Address, type ClientTls, Connection, parseBootstrap, WireError } from '@streambus/wire-client'
import { type DrillContext, DrillError, pause, type Scenario } from './scenario.ts'

/** Above the threshold of the AuthFailureBurst alert. */
const TRIES_PER_SECOND = 20
/** The broker's certificate need not be verified, because the drill sends only fake credentials. */
const UNVERIFIED_TLS: ClientTls = { checksHostName: false, checksCertificate: false }
const LOGIN = { mechanism: 'PLAIN', username: 'alert-drill', password: 'wrong' } as const

/** Resolves when authentication fails, as it must. Throws DrillError if it succeeds or the listener has no SASL. */
async function failLogin(address: Address, tls: ClientTls | null): Promise<void> {
  try {
    const connection = await Connection.open({ address, clientId: LOGIN.username, security: { tls, login: LOGIN } })
    connection.destroy()
    throw new DrillError(`${LOGIN.username} was let in with the password "${LOGIN.password}"`)
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    if (error.message.includes('does not use SASL')) {
      throw new DrillError(`${error.message}; the drill needs a listener with SASL`)
    }
    if (error.failure !== 'authentication' && !error.retriable) throw error
  }
}

async function usesTls(address: Address): Promise<boolean> {
  try {
    await failLogin(address, null)
    return false
  } catch (error) {
    if (error instanceof WireError && ['tls-peer', 'not-kafka'].includes(error.failure)) return true
    throw error
  }
}

async function repeatFailedLogins({ bootstrap, signal }: DrillContext): Promise<void> {
  const [address] = parseBootstrap(bootstrap) as [Address]
  const tls = (await usesTls(address)) ? UNVERIFIED_TLS : null
  const failed = new AbortController()
  const end = AbortSignal.any([signal, failed.signal])
  while (!end.aborted) {
    // Attempts run concurrently, because a failed authentication is slow.
    failLogin(address, tls).catch(error => failed.abort(error))
    await pause(1_000 / TRIES_PER_SECOND, end)
  }
  if (failed.signal.aborted) throw failed.signal.reason
}

export const passwordScenario: Scenario = {
  name: 'wrong-passwords',
  alerts: ['HighAuthFailureRate', 'AuthFailureBurst'],
  does: `tries ${TRIES_PER_SECOND} wrong passwords a second`,
  needs: [],
  minutes: 12,
  run: repeatFailedLogins
}
