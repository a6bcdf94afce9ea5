// `npm run example:raft`: a key-value store of three processes, one of which is killed. `-- --stay` leaves it running.
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { ExampleCluster } from './cluster.ts'

function print(text: string): void {
  process.stdout.write(`${text}\n`)
}

const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'raft-example-'))
const cluster = await ExampleCluster.start(directory)

/** Sends a request to the leader, and retries until it succeeds. */
async function request(text: string): Promise<void> {
  for (;;) {
    const leader = await cluster.leader()
    const response = await cluster.connection(leader).request(text)
    if (response === null || response.startsWith('error')) continue
    print(`${text.padEnd(24)} → ${response}`)
    return
  }
}

async function end(): Promise<void> {
  await cluster.stop()
  fs.rmSync(directory, { recursive: true, force: true })
}

process.once('SIGINT', () => void end().then(() => process.exit(0)))
print(`three processes answer at 127.0.0.1, ports ${cluster.ports.join(', ')}`)
await request('set colour green')
await request('get colour')
const leader = await cluster.leader()
print(`the process at port ${cluster.ports[leader]} leads: kill -9`)
const killedMs = performance.now()
await cluster.kill(leader)
await request('set colour blue')
print(`that took ${Math.round(performance.now() - killedMs)} ms`)
cluster.startProcess(leader)
await request('get colour')
if (process.argv.includes('--stay'))
  print(`try: echo 'get colour' | nc 127.0.0.1 ${cluster.ports[await cluster.leader()]}`)
else await end()
