import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { freePort } from '../../src/node/free-port.ts'

/** Runs the body of an async function in a new process, which must exit by itself, and returns its result. */
function inChild<T>(body: string): T {
  const script = `import net from 'node:net'
    const url = ${JSON.stringify(new URL('../../src/node/free-port.ts', import.meta.url))}
    const { freePort } = await import(url)
    const take = count => Promise.all(Array.from({ length: count }, () => freePort()))
    console.log(JSON.stringify(await (async () => { ${body} })()))`
  return JSON.parse(String(execFileSync(process.execPath, ['--input-type=module', '-e', script], { timeout: 60_000 })))
}

/** Code for `inChild` that makes the ports that satisfy `condition` appear to be in use. */
const occupy = (condition: string): string => `const { listen } = net.Server.prototype
  net.Server.prototype.listen = function (options) {
    const { port } = options
    if (${condition}) throw new Error('EADDRINUSE')
    return listen.call(this, options)
  };`

const blockOf = (port: number): number => Math.floor((port - 37) / 100)

test('another process gets no port from the blocks of this one, and reuses a limited number of blocks', async () => {
  const own = await Promise.all(Array.from({ length: 100 }, () => freePort([100])))
  const blocks = new Set(inChild<number[]>('return take(1500)').map(blockOf))
  expect(own.flatMap(port => [port, port + 100]).filter(port => blocks.has(blockOf(port)))).toEqual([])
  expect(blocks.size).toBeLessThan(20)
})

test('copies of the module share a lease, which is not an active resource', () => {
  const { ports, resources } = inChild<{ ports: number[]; resources: string[] }>(`
    const ports = [await freePort(), await (await import(url + '?copy')).freePort()]
    for (const _ of ports) await new Promise(resolve => setImmediate(resolve))
    return { ports, resources: process.getActiveResourcesInfo() }`)
  expect(new Set(ports.map(blockOf)).size).toBe(1)
  expect(resources.join()).not.toContain('TCP')
})

test('ports in use are skipped, also if no block can be leased', () => {
  for (const condition of ['port % 10 < 5', 'port % 10 < 5 || port % 100 === 37']) {
    expect(inChild<number[]>(`${occupy(condition)} return take(10)`).filter(port => port % 10 < 5)).toEqual([])
  }
  expect(inChild(`${occupy('true')} return freePort().catch(String)`)).toContain('EADDRINUSE')
})

test('a port is not offered again while its broker may still be starting', async () => {
  const ports = new Set<number>()
  for (let count = 0; count < 250; count++) ports.add(await freePort())
  expect(ports.size).toBe(250)
})

test('ports are distinct, and below the ephemeral ranges of Linux, macOS and Windows', async () => {
  const ports = await Promise.all(Array.from({ length: 20 }, () => freePort([1, 100])))
  expect(new Set(ports.flatMap(port => [port, port + 1, port + 100])).size).toBe(60)
  expect(Math.max(...ports) + 100).toBeLessThan(32_768)
})
