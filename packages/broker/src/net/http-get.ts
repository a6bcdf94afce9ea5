// Fetches a small document over HTTP or HTTPS, optionally with a private CA, which `fetch` does not support.
import http from 'node:http'
import https from 'node:https'

const TIMEOUT_MS = 5_000
const BODY_BYTES_MAX = 1024 * 1024

/** Rejects unless the status is 200, and follows no redirects. An empty `ca` selects Node's default CAs. */
export async function httpGet(url: URL, ca: readonly string[]): Promise<string> {
  const tlsOptions = ca.length === 0 ? {} : { ca: [...ca], allowPartialTrustChain: true }
  const headers = { Accept: 'application/json, application/jwk-set+json', 'User-Agent': 'streambus' }
  const options = { ...tlsOptions, headers, agent: false, signal: AbortSignal.timeout(TIMEOUT_MS) }
  const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
    ;(url.protocol === 'https:' ? https : http).get(url, options, resolve).on('error', reject)
  })
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length
    if (bytes > BODY_BYTES_MAX) throw new Error(`the response has more than ${BODY_BYTES_MAX} bytes`)
    chunks.push(chunk)
  }
  if (response.statusCode !== 200) throw new Error(`the response has status ${response.statusCode}`)
  return Buffer.concat(chunks).toString('utf8')
}
