// The server's side of SASL SCRAM (RFC 5802, RFC 7677): clients prove that they know a password, and never send it.
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import { AuthenticationError, type SaslServer, type SaslStep } from './mechanism.ts'
import {
  digest,
  hashBytes,
  hmac,
  ITERATIONS_MIN,
  type ScramCredential,
  type ScramMechanism
} from './scram-credential.ts'
import type { ScramUsers } from './scram-table.ts'

/** The GS2 header, then the first message. Flag y: the client supports channel binding, and the broker offers none. */
const CLIENT_FIRST = /^([ny],(?:a=([^,]*))?,)(n=([^,]+),r=([\x21-\x2b\x2d-\x7e]+)(?:,(.*))?)$/s
const CLIENT_FINAL = /^(c=([^,]*),r=([^,]*)(?:,.*)?),p=([^,]*)$/s
const NONCE_BYTES = 18

/** Derives a stable fake salt for unknown users, so that an attempt does not reveal whether a user exists. */
const FAKE_SALT_KEY = randomBytes(32)

interface ExchangeState {
  readonly user: string
  readonly credential: ScramCredential | null
  readonly header: string
  /** The nonces that are accepted in the client-final message. */
  readonly nonces: readonly string[]
  /** The start of the AuthMessage that both sides sign: the client-first and server-first messages. */
  readonly authMessagePrefix: string
}

export function scram(mechanism: ScramMechanism, users: ScramUsers, nonce = newNonce()): SaslServer {
  let state: ExchangeState | null = null
  let isComplete = false
  return {
    next(token): SaslStep {
      if (isComplete)
        throw new AuthenticationError('malformed', 'the client sent a message after the SCRAM exchange had completed')
      if (state !== null) {
        isComplete = true
        return handleClientFinal(mechanism, state, token.toString('utf8'))
      }
      const firstStep = handleClientFirst(mechanism, { users, serverNonce: nonce }, token.toString('utf8'))
      state = firstStep.state
      return { reply: firstStep.reply, authenticated: null }
    }
  }
}

function handleClientFirst(
  mechanism: ScramMechanism,
  { users, serverNonce }: { readonly users: ScramUsers; readonly serverNonce: string },
  text: string
): { readonly state: ExchangeState; readonly reply: Buffer } {
  const [, header = '', authorizationId = '', clientFirstBare, name = '', clientNonce = '', extensions = ''] =
    CLIENT_FIRST.exec(text) ?? []
  const user = decodeUsername(name)
  if (clientFirstBare === undefined || user === null) {
    throw new AuthenticationError('malformed', 'the SCRAM client-first message is malformed')
  }
  if (authorizationId !== '' && decodeUsername(authorizationId) !== user) {
    throw new AuthenticationError('bad_credentials', 'the authorization id differs from the username', user)
  }
  if (/(^|,)tokenauth=true(,|$)/i.test(extensions)) {
    throw new AuthenticationError(
      'unsupported',
      'the client sent a delegation token, which this broker does not support',
      user
    )
  }
  const credential = users.find(user, mechanism) ?? null
  const salt =
    credential?.salt ?? createHmac('sha256', FAKE_SALT_KEY).update(user).digest().subarray(0, 16).toString('base64')
  const nonce = clientNonce + serverNonce
  const serverFirst = `r=${nonce},s=${salt},i=${credential?.iterations ?? ITERATIONS_MIN}`
  return {
    state: {
      user,
      credential,
      header,
      nonces: [nonce, clientNonce + nonce],
      authMessagePrefix: `${clientFirstBare},${serverFirst}`
    },
    reply: Buffer.from(serverFirst)
  }
}

function handleClientFinal(
  mechanism: ScramMechanism,
  { user, credential, header, nonces, authMessagePrefix }: ExchangeState,
  text: string
): SaslStep {
  const [, withoutProof = '', binding = '', receivedNonce, proofText = ''] = CLIENT_FINAL.exec(text) ?? []
  // librdkafka up to 2.6.0 sends and signs a nonce that has the client's part twice.
  if (
    receivedNonce === undefined ||
    !nonces.includes(receivedNonce) ||
    Buffer.from(binding, 'base64').toString('utf8') !== header
  ) {
    throw new AuthenticationError(
      'malformed',
      'the SCRAM client-final message does not match the client-first message',
      user
    )
  }
  const authMessage = `${authMessagePrefix},${withoutProof}`
  const proof = Buffer.from(proofText, 'base64')
  const storedKey = Buffer.from(credential?.storedKey ?? '', 'base64')
  if (proof.length !== hashBytes(mechanism)) {
    throw new AuthenticationError('malformed', 'the SCRAM client proof has the wrong length', user)
  }
  // Unknown users cost the same work, so that timing does not reveal them.
  const signature = hmac(mechanism, storedKey, authMessage)
  const clientKey = Buffer.from(proof.map((byte, i) => byte ^ (signature[i] as number)))
  const computedKey = digest(mechanism, clientKey)
  if (credential === null) {
    const message = `the user does not exist or has no ${mechanism} credential`
    throw new AuthenticationError('unknown_user', message, user)
  }
  if (!timingSafeEqual(computedKey, storedKey))
    throw new AuthenticationError('bad_credentials', 'the password is wrong', user)
  const serverSignature = hmac(mechanism, Buffer.from(credential.serverKey, 'base64'), authMessage).toString('base64')
  return { reply: Buffer.from(`v=${serverSignature}`), authenticated: { user, expiresAtMs: null } }
}

/** Decodes a SCRAM username. Returns null if it has an invalid escape sequence. */
function decodeUsername(name: string): string | null {
  if (/=(?!2C|3D)/.test(name)) return null
  return name.replaceAll('=2C', ',').replaceAll('=3D', '=')
}

function newNonce(): string {
  return randomBytes(NONCE_BYTES).toString('base64')
}
