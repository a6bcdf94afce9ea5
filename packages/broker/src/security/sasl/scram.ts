// The server's side of SASL SCRAM (RFC 5802, RFC 7677): clients prove that they know a password, and never send it.
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import type { ScramUsers } from './credentials.ts'
import { AuthenticationError, type Conversation, type Step } from './mechanism.ts'
import {
  digest,
  hashBytes,
  hmac,
  ITERATIONS_MIN,
  type ScramCredential,
  type ScramMechanism
} from './scram-credential.ts'

/** The GS2 header, then the first message. Flag y: the client supports channel binding, and the broker offers none. */
const CLIENT_FIRST = /^([ny],(?:a=([^,]*))?,)(n=([^,]+),r=([\x21-\x2b\x2d-\x7e]+)(?:,(.*))?)$/s
const CLIENT_FINAL = /^(c=([^,]*),r=([^,]*)(?:,.*)?),p=([^,]*)$/s
const NONCE_BYTES = 18

/** Unknown users get a salt, too, and always the same one: an attempt does not tell whether a user exists. */
const SECRET = randomBytes(32)

interface Opened {
  readonly user: string
  readonly credential: ScramCredential | null
  readonly header: string
  /** What the client has to repeat: its own and ours. */
  readonly nonces: readonly string[]
  /** What both sides sign, up to the client's last message. */
  readonly said: string
}

export function scram(mechanism: ScramMechanism, users: ScramUsers, nonce = newNonce()): Conversation {
  let opened: Opened | null = null
  let isOver = false
  return {
    next(token): Step {
      if (isOver)
        throw new AuthenticationError('malformed', 'the client sent a message after the SCRAM exchange had completed')
      if (opened !== null) {
        isOver = true
        return finish(mechanism, opened, token.toString('utf8'))
      }
      const begun = begin(mechanism, { users, serverNonce: nonce }, token.toString('utf8'))
      opened = begun.opened
      return { reply: begun.reply, proved: null }
    }
  }
}

function begin(
  mechanism: ScramMechanism,
  { users, serverNonce }: { readonly users: ScramUsers; readonly serverNonce: string },
  text: string
): { readonly opened: Opened; readonly reply: Buffer } {
  const [, header = '', actsFor = '', bare, name = '', clientNonce = '', extensions = ''] =
    CLIENT_FIRST.exec(text) ?? []
  const user = unescaped(name)
  if (bare === undefined || user === null) {
    throw new AuthenticationError('malformed', 'the SCRAM client-first message is malformed')
  }
  if (actsFor !== '' && unescaped(actsFor) !== user) {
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
  const salt = credential?.salt ?? createHmac('sha256', SECRET).update(user).digest().subarray(0, 16).toString('base64')
  const nonce = clientNonce + serverNonce
  const first = `r=${nonce},s=${salt},i=${credential?.iterations ?? ITERATIONS_MIN}`
  return {
    opened: { user, credential, header, nonces: [nonce, clientNonce + nonce], said: `${bare},${first}` },
    reply: Buffer.from(first)
  }
}

function finish(mechanism: ScramMechanism, { user, credential, header, nonces, said }: Opened, text: string): Step {
  const [, withoutProof = '', binding = '', theirNonce, proofText = ''] = CLIENT_FINAL.exec(text) ?? []
  // librdkafka up to 2.6.0 has its own nonce there twice; what it signs has it, too.
  if (
    theirNonce === undefined ||
    !nonces.includes(theirNonce) ||
    Buffer.from(binding, 'base64').toString('utf8') !== header
  ) {
    throw new AuthenticationError(
      'malformed',
      'the SCRAM client-final message does not match the client-first message',
      user
    )
  }
  const signed = `${said},${withoutProof}`
  const proof = Buffer.from(proofText, 'base64')
  const storedKey = Buffer.from(credential?.storedKey ?? '', 'base64')
  if (proof.length !== hashBytes(mechanism)) {
    throw new AuthenticationError('malformed', 'the SCRAM client proof has the wrong length', user)
  }
  // The same work for users that do not exist.
  const signature = hmac(mechanism, storedKey, signed)
  const clientKey = Buffer.from(proof.map((byte, i) => byte ^ (signature[i] as number)))
  const theirKey = digest(mechanism, clientKey)
  if (credential === null) {
    const message = `the user does not exist or has no ${mechanism} credential`
    throw new AuthenticationError('unknown_user', message, user)
  }
  if (!timingSafeEqual(theirKey, storedKey))
    throw new AuthenticationError('bad_credentials', 'the password is wrong', user)
  const ours = hmac(mechanism, Buffer.from(credential.serverKey, 'base64'), signed).toString('base64')
  return { reply: Buffer.from(`v=${ours}`), proved: { user, untilMs: null } }
}

/** Null: there is an equals sign that stands for nothing. */
function unescaped(name: string): string | null {
  if (/=(?!2C|3D)/.test(name)) return null
  return name.replaceAll('=2C', ',').replaceAll('=3D', '=')
}

function newNonce(): string {
  return randomBytes(NONCE_BYTES).toString('base64')
}
