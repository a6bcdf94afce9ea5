// The reference for the gateway: a `node:http` server that appends each POST body to a file with group commit, and then
// sends it to every event stream. Its arguments are the port and the file.
import fs from 'node:fs'
import http from 'node:http'

interface Post {
  readonly body: Buffer
  readonly response: http.ServerResponse
}

const [port = '', file = ''] = process.argv.slice(2)
const descriptor = fs.openSync(file, 'a')
const streams = new Set<http.ServerResponse>()
let waiting: Post[] = []
let isCommitting = false
let nextOffset = 0

/** One write and one fdatasync cover all posts that arrived during the previous commit. */
function commit(): void {
  const posts = waiting
  waiting = []
  isCommitting = posts.length > 0
  if (!isCommitting) return
  fs.writeFileSync(descriptor, Buffer.concat(posts.map(({ body }) => body)))
  fs.fdatasync(descriptor, error => {
    if (error !== null) throw error
    commit()
    for (const post of posts) acknowledge(post)
  })
}

function acknowledge({ body, response }: Post): void {
  const offset = nextOffset++
  const json = `{"offset":${offset}}\n`
  response.writeHead(200, { 'Content-Type': 'application/json', 'Content-Length': json.length }).end(json)
  if (streams.size === 0) return
  const event = Buffer.from(`id: ${offset}\ndata: ${body.toString()}\n\n`)
  for (const stream of streams) stream.write(event)
}

function append(request: http.IncomingMessage, response: http.ServerResponse): void {
  const chunks: Buffer[] = []
  request.on('data', (chunk: Buffer) => chunks.push(chunk))
  request.on('end', () => {
    waiting.push({ body: Buffer.concat(chunks), response })
    if (!isCommitting) setImmediate(commit)
    isCommitting = true
  })
}

function follow(response: http.ServerResponse): void {
  // Like the gateway's streams, this one ends with its connection and has no HTTP chunks.
  response.useChunkedEncodingByDefault = false
  response.writeHead(200, { 'Content-Type': 'text/event-stream', Connection: 'close' }).write(':\n\n')
  streams.add(response)
  response.on('close', () => streams.delete(response))
}

http
  .createServer((request, response) => (request.method === 'POST' ? append(request, response) : follow(response)))
  .listen(Number(port), '127.0.0.1', () => console.log('ready'))
