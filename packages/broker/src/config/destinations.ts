// Parses the URLs to which notifications are sent. They are secrets, so no error quotes any part of one.

import { createHash } from 'node:crypto'
import { byPlatform } from '@streambus/base/format'

const TYPES = ['slack', 'pagerduty', 'alertmanager', 'webhook'] as const
const PAGERDUTY_URL = 'https://events.pagerduty.com/v2/enqueue'
const SECRET_PREFIX = 'whsec_'
/** The key sizes that Standard Webhooks allows. */
const SECRET_BYTES = { min: 24, max: 64 }

export interface Destination {
  readonly type: (typeof TYPES)[number] | 'heartbeat'
  /** The same on every broker that has this destination. A new password or signing secret does not change it. */
  readonly id: string
  /** Without user, password and fragment. */
  readonly url: string
  /** The Authorization header, if the URL had a user. */
  readonly authorization: string | null
  /** PagerDuty's routing key, or a webhook's signing keys in base64. */
  readonly keys: readonly string[]
}

/** Returns the destination, or what is wrong with the text as the rest of the sentence "the URL …". */
export function parseDestination(text: string): Destination | string {
  const expanded = text.replace(/^pagerduty:\/\/([^/]*)\/?$/i, `pagerduty+${PAGERDUTY_URL}#$1`)
  const [, prefix = '', address = '', fragment = ''] = /^(?:(\w+)\+)?([^#]*)#?(.*)$/s.exec(expanded) ?? []
  const url = httpUrl(address)
  if (url === null) return 'is not a valid http or https URL'
  const keys = fragment.split('#').filter(key => key !== '')
  const type = prefix === '' ? impliedType(url, keys) : TYPES.find(each => each === prefix.toLowerCase())
  if (type === undefined) {
    const prefixes = TYPES.filter(each => each !== 'webhook').map(each => `${each}+`)
    return `needs a prefix that names its format (${prefixes.join(', ')}), or as a webhook ${secretAdvice()}`
  }
  if (type === 'webhook') return webhook(url, keys)
  if (type === 'pagerduty')
    return keys.length === 1 && /^\w{32}$/.test(fragment)
      ? destination(type, url, keys)
      : 'needs an integration key of 32 letters and digits'
  if (keys.length > 0) return 'has a # in it, which must be written as %23'
  if (type === 'alertmanager') url.pathname = url.pathname.replace(/(\/api\/v2\/alerts)?\/?$/, '/api/v2/alerts')
  else if (isDiscord(url)) url.pathname = url.pathname.replace(/(\/slack)?\/?$/, '/slack')
  return destination(type, url, [])
}

/** Like `parseDestination`, for the heartbeat URL. */
export function parseHeartbeat(text: string): Destination | string {
  const url = /[\s#]/.test(text) ? null : httpUrl(text)
  return url === null ? 'is not a valid http or https URL' : destination('heartbeat', url, [])
}

function httpUrl(text: string): URL | null {
  const url = /^https?:\/\/[^/]/i.test(text) ? URL.parse(text) : null
  // A second URL follows a wrong separator.
  return url?.pathname.includes('://') ? null : url
}

function impliedType(url: URL, keys: readonly string[]): (typeof TYPES)[number] | undefined {
  if (keys[0]?.startsWith(SECRET_PREFIX)) return 'webhook'
  return url.hostname === 'hooks.slack.com' || isDiscord(url) ? 'slack' : undefined
}

function isDiscord({ hostname }: URL): boolean {
  return hostname === 'discord.com' || hostname === 'discordapp.com'
}

function webhook(url: URL, secrets: readonly string[]): Destination | string {
  const keys = secrets.map(secret => /^whsec_([A-Za-z0-9+/]+={0,2})$/.exec(secret)?.[1] ?? '')
  const sizes = keys.map(key => Buffer.from(key, 'base64').length)
  if (sizes.length > 0 && sizes.every(size => size >= SECRET_BYTES.min && size <= SECRET_BYTES.max))
    return destination('webhook', url, keys)
  return secretAdvice()
}

function secretAdvice(): string {
  const command = byPlatform(
    'openssl rand -base64 32',
    `node -p "require('crypto').randomBytes(32).toString('base64')"`
  )
  return `must end with its signing secret: #${SECRET_PREFIX} and the output of \`${command}\``
}

function destination(type: Destination['type'], url: URL, keys: readonly string[]): Destination {
  const { unescape: decoded } = process.getBuiltinModule('node:querystring')
  const login = `${decoded(url.username)}:${decoded(url.password)}`
  const address = `${url.origin}${url.pathname}${url.search}`
  const identity = JSON.stringify([type, address, type === 'pagerduty' ? keys : []])
  return {
    type,
    id: createHash('sha256').update(identity).digest('base64url').slice(0, 12),
    url: address,
    authorization: login === ':' ? null : `Basic ${Buffer.from(login).toString('base64')}`,
    keys
  }
}
