// The backend of a live web page. It has the broker's login, with which it signs URLs and writes the page's records.
import { readFileSync } from 'node:fs'
import http from 'node:http'
import https from 'node:https'
import { text } from 'node:stream/consumers'

const { TLS_CA_FILE, SASL_USERNAME, SASL_PASSWORD, TOPIC = 'greetings', PORT = '3000' } = process.env
const { GATEWAY_URL = `${TLS_CA_FILE ? 'https' : 'http'}://127.0.0.1:8082`, URL_LIFETIME_MS = '600000' } = process.env

const origin = `http://127.0.0.1:${PORT}`
const page = readFileSync(new URL('index.html', import.meta.url))
const connection = {
  ...(TLS_CA_FILE && { ca: readFileSync(TLS_CA_FILE) }),
  ...(SASL_USERNAME && { auth: `${SASL_USERNAME}:${SASL_PASSWORD}` })
}

/** Posts to a path below the topic. Resolves with the status and the JSON body of the gateway's response. */
async function postToGateway(path, writeBody) {
  const url = new URL(`/topics/${encodeURIComponent(TOPIC)}${path}`, GATEWAY_URL)
  const response = await new Promise((resolve, reject) => {
    const client = url.protocol === 'https:' ? https : http
    writeBody(client.request(url, { ...connection, method: 'POST' }, resolve).on('error', reject))
  })
  return { status: response.statusCode, body: JSON.parse(await text(response)) }
}

async function signUrl() {
  // A real application authenticates its user here, and adds `&key=` to show only that user's records.
  const { status, body } = await postToGateway(`/signed-urls?expires_in_ms=${URL_LIFETIME_MS}`, post => post.end())
  return { status, body: status === 200 ? { url: new URL(body.url, GATEWAY_URL) } : body }
}

async function route(request) {
  // Without this check, any web page in the user's browser could use this server's login.
  if (request.method === 'POST' && request.headers.origin !== origin)
    return { status: 403, body: { message: `open this page at ${origin}` } }
  if (request.method === 'POST' && request.url === '/signed-url') return signUrl()
  if (request.method === 'POST' && request.url === '/records') return postToGateway('', post => request.pipe(post))
  return { status: 404, body: { message: 'not found' } }
}

async function respond(request, response) {
  if (request.method === 'GET' && request.url === '/') {
    response.writeHead(200, { 'Content-Type': 'text/html; charset=utf-8' }).end(page)
    return
  }
  const { status, body } = await route(request).catch(error => ({
    status: 502,
    body: { message: `cannot use the gateway at ${GATEWAY_URL}: ${error.message}` }
  }))
  response.writeHead(status, { 'Content-Type': 'application/json' }).end(JSON.stringify(body))
}

http
  .createServer((request, response) => void respond(request, response))
  .listen(Number(PORT), '127.0.0.1', () => console.log(`open ${origin} to follow the topic ${TOPIC}`))
