// Sends one HTTP request to a destination, through the proxy of the environment, and without following redirects.
import { isLoopback } from '../config/listeners.ts'

export const REQUEST_TIMEOUT_MS = 15_000

export interface HttpRequest {
  readonly url: string
  readonly headers: Readonly<Record<string, string>>
  /** Null for a GET. */
  readonly body: string | null
}

export interface HttpResponse {
  readonly status: number
  readonly retryAfter: string | undefined
}

/** Rejects with Node's error, whose message may contain parts of the URL. */
export type SendHttp = (request: HttpRequest, signal: AbortSignal) => Promise<HttpResponse>

export const sendHttp: SendHttp = ({ url, headers, body }, signal) =>
  new Promise((resolve, reject) => {
    const { protocol, hostname } = new URL(url)
    const transport = process.getBuiltinModule(protocol === 'https:' ? 'node:https' : 'node:http')
    // The signal does not reach a connection that still waits for the proxy's tunnel, but the agent's timeout does.
    const proxy = isLoopback(hostname.replace(/^\[|\]$/g, '')) ? {} : { proxyEnv: proxyVariables() }
    const agent = new transport.Agent({ ...proxy, timeout: REQUEST_TIMEOUT_MS })
    const method = body === null ? 'GET' : 'POST'
    const options = { method, agent, signal, headers: { ...headers, 'User-Agent': 'StreamBus' } }
    const request = transport.request(url, options, response => {
      resolve({ status: response.statusCode ?? 0, retryAfter: response.headers['retry-after'] })
      response.destroy()
    })
    request.on('error', reject)
    request.end(body ?? undefined)
  })

/** Node ignores a proxy without a scheme, which curl and Go accept. */
function proxyVariables(): NodeJS.ProcessEnv {
  const variables = { ...process.env }
  for (const name of ['http_proxy', 'HTTP_PROXY', 'https_proxy', 'HTTPS_PROXY']) {
    if (variables[name]?.includes('://') === false && variables[name] !== '')
      variables[name] = `http://${variables[name]}`
  }
  return variables
}
