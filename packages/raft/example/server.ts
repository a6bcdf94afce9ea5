// One node of the example, with a line-based protocol: `server.ts NAME RAFT-ADDRESS CLIENT-PORT INITIAL-VOTER…`.
import net from 'node:net'
import { createInterface } from 'node:readline'
import { RaftError } from '@streambus/raft'
import { startStore } from './store.ts'

const [name = 'a', listen = '127.0.0.1:7001', port = '8001', ...founders] = process.argv.slice(2)
const [store, node] = await startStore(name, listen, founders)

/** Handles `set KEY VALUE`, `get KEY` and `status`. `get` is a linearizable read. */
async function respond(line: string): Promise<string> {
  const [command, key = '', ...words] = line.split(' ')
  if (command === 'set') return `ok, version ${await node.propose(Buffer.from(JSON.stringify([key, words.join(' ')])))}`
  if (command === 'status') return JSON.stringify(node.status)
  if (command !== 'get') return 'say: set KEY VALUE, get KEY or status'
  await node.read()
  return `version ${store.version}: ${store.values.get(key) ?? ''}`
}

const server = net.createServer(socket => {
  const lines = createInterface({ input: socket })
  // Ignore errors of a disconnected client, which `readline` emits too.
  for (const each of [socket, lines]) each.on('error', () => {})
  lines.on('line', line => {
    // Several requests may be in flight, so each response repeats its request's id.
    const [id = '', ...rest] = line.split('|')
    const isNumbered = rest.length > 0
    void respond(isNumbered ? rest.join('|') : line)
      .catch((error: unknown) => {
        if (error instanceof RaftError) return `error: ${error.message}`
        throw error
      })
      .then(text => socket.write(`${isNumbered ? `${id}|` : ''}${text}\n`))
  })
})
server.listen(Number(port), '127.0.0.1')

process.once('SIGTERM', () => {
  void node.stop().then(() => process.exit(0))
})
// Exit when the parent process has exited.
process.stdin.on('end', () => process.exit(0)).resume()
