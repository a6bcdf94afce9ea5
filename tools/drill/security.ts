// Alert drill with wrong passwords.
import { type Address, type ClientTls, Connection, parseBootstrap, WireError } from '@streambus/wire-client'
import { DrillError, pause, type Scenario, type Stage } from './scenario.ts'

/** More than AuthFailureBurst allows. */
const TRIES_PER_SECOND = 20
/** Whoever the broker is, it hears nothing but a made-up name. */
const ANYBODY: ClientTls = { checksHostName: false, checksCertificate: false }
const NOBODY = { mechanism: 'PLAIN', username: 'alert-drill', password: 'wrong' } as const

/** Resolves when the name was refused, as it must be. Throws DrillError when nobody asks for one. */
async function guess(address: Address, tls: ClientTls | null): Promise<void> {
  try {
    const connection = await Connection.open({ address, clientId: NOBODY.username, security: { tls, login: NOBODY } })
    connection.destroy()
    throw new DrillError(`${NOBODY.username} was let in with the password "${NOBODY.password}"`)
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    if (error.message.includes('does not use SASL')) {
      throw new DrillError(`${error.message}; the drill needs a listener with SASL`)
    }
    if (error.failure !== 'authentication' && !error.retriable) throw error
  }
}

async function speaksTls(address: Address): Promise<boolean> {
  try {
    await guess(address, null)
    return false
  } catch (error) {
    if (error instanceof WireError && ['tls-peer', 'not-kafka'].includes(error.failure)) return true
    throw error
  }
}

async function guessSteadily({ bootstrap, signal }: Stage): Promise<void> {
  const [address] = parseBootstrap(bootstrap) as [Address]
  const tls = (await speaksTls(address)) ? ANYBODY : null
  const failed = new AbortController()
  const end = AbortSignal.any([signal, failed.signal])
  while (!end.aborted) {
    // Not one after the other: a refusal takes its time.
    guess(address, tls).catch(error => failed.abort(error))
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
  run: guessSteadily
}
