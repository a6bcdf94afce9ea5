// Performs the client side of SASL authentication.
import {
  type ApiSchema,
  Errors,
  errorByCode,
  type Input,
  saslAuthenticateApi,
  saslHandshakeApi
} from '@streambus/protocol'
import type { Address } from './address.ts'
import { loginError } from './errors.ts'
import { loginByScram } from './scram.ts'
import type { ClientLogin } from './security.ts'

export type Send = <Req, Res>(api: ApiSchema<Req, Res>, body: Input<Req>) => Promise<Res>

/** Resolves to the session lifetime in milliseconds; 0 if unlimited. Rejects with a WireError. */
export async function authenticate(address: Address, login: ClientLogin, send: Send): Promise<number> {
  const { mechanism } = login
  const { errorCode, mechanisms } = await send(saslHandshakeApi, { mechanism })
  if (errorCode === Errors.UNSUPPORTED_SASL_MECHANISM.code) {
    throw loginError(
      address,
      `the broker does not enable ${mechanism}; set sasl.mechanism to one of ${mechanisms.join(', ')}`
    )
  }
  if (errorCode !== 0) {
    throw loginError(address, 'this listener does not use SASL: set security.protocol=SSL or PLAINTEXT')
  }
  let lifetimeMs = 0
  const exchange = async (authBytes: Buffer): Promise<Buffer> => {
    const response = await send(saslAuthenticateApi, { authBytes })
    if (response.errorCode === Errors.SASL_AUTHENTICATION_FAILED.code)
      throw loginError(address, rejectionMessage(login))
    if (response.errorCode !== 0)
      throw loginError(address, response.errorMessage ?? errorByCode(response.errorCode).message)
    lifetimeMs = response.sessionLifetimeMs
    return response.authBytes
  }
  if (login.mechanism === 'OAUTHBEARER') await loginByToken(login.token, exchange)
  else if (login.mechanism === 'PLAIN') await exchange(Buffer.from(`\0${login.username}\0${login.password}`))
  else {
    await loginByScram(login.mechanism, login, exchange).catch(error => {
      throw (error as Error).name === 'WireError' ? error : loginError(address, (error as Error).message)
    })
  }
  return lifetimeMs
}

/** A broker that rejects the token responds with the reason and waits for one more byte (RFC 7628). */
async function loginByToken(token: string, exchange: (token: Buffer) => Promise<Buffer>): Promise<void> {
  const response = await exchange(Buffer.from(`n,,\x01auth=Bearer ${token}\x01\x01`))
  if (response.length > 0) await exchange(Buffer.from([1]))
}

function rejectionMessage(login: ClientLogin): string {
  if (login.mechanism === 'OAUTHBEARER')
    return 'the token was rejected: check that it has not expired and that its audience matches the broker'
  return `invalid username ${JSON.stringify(login.username)} or password: check both, and that the user has credentials for ${login.mechanism}`
}
