// Sends requests to a schema registry at a URL.
import type { ClientTls } from '@streambus/wire-client'
import type { Registry } from '../requests/schemas.ts'
import { requestJson, UnreachableError } from './admin-http.ts'

interface HttpRegistryOptions {
  readonly tls: ClientTls | null
  /** `USER:PASSWORD` for basic authentication, or ''. */
  readonly login: string
  readonly timeoutMs: number
  /** The command-line option that sets the URL, for error messages. */
  readonly option: string
}

export function httpRegistry(url: URL, { tls, login, timeoutMs, option }: HttpRegistryOptions): Registry {
  const isTls = url.protocol === 'https:'
  const host = url.hostname.replace(/^\[|\]$/g, '')
  const address = { host, port: Number(url.port || (isTls ? 443 : 80)), isTls, security: { tls, login: null } }
  const headers = login === '' ? {} : { Authorization: `Basic ${Buffer.from(login).toString('base64')}` }
  const prefix = url.pathname.replace(/\/$/, '')
  return (method, path, body) =>
    requestJson(address, { method, path: prefix + path, body, headers }, timeoutMs).catch((error: Error) => {
      throw new UnreachableError(`no schema registry responds at ${url.origin} (${option})`, { cause: error })
    })
}
