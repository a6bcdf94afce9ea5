// Definitions of the settings for the HTTP gateway.
import { list, secrets, string } from '../setting.ts'
import { ADMIN_TOKEN } from './admin.ts'

/** The broker stores this setting itself, when the first URL is signed. */
export const SIGNING_KEYS_SETTING = 'http.signing.keys'

export const GATEWAY_SETTINGS = {
  'http.listener': string({
    default: 'none',
    doc: 'Address of the HTTP gateway, which writes and reads records: host:port, or https://host:port for TLS. An empty host binds all interfaces; "none" disables it; port 0 picks a free port.'
  }),
  'http.allowed.origins': list({
    default: [],
    item: /^https?:\/\/[^\s/*?#@]+\/?$/i,
    allowed: 'a comma-separated list of origins without a path or a wildcard, such as https://shop.example.com',
    dynamic: 'cluster',
    doc: 'Origins of the web pages that may use the HTTP gateway.'
  }),
  [SIGNING_KEYS_SETTING]: secrets({
    default: [],
    item: ADMIN_TOKEN.pattern,
    allowed: `a comma-separated list of keys, each ${ADMIN_TOKEN.allowed}`,
    dynamic: 'cluster',
    doc: 'Keys of signed URLs, identical on all brokers. The first one signs. Empty: the cluster stores a random key on first use; deleting that revokes all signed URLs.'
  })
} as const
