import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import net from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { tempDir } from '../../src/index.ts'

const TEST_PROCESS = `
  import { SpawnedBroker, startBroker } from ${JSON.stringify(new URL('../../src/index.ts', import.meta.url).href)}
  const [spawned] = await Promise.all([SpawnedBroker.start(), startBroker(), startBroker({ dataDir: process.argv[1] })])
  if (process.platform !== 'win32') spawned.pause()
  console.log(new URL(spawned.adminUrl).port)`

async function isListening(port: number): Promise<boolean> {
  const socket = net.connect(port, '127.0.0.1')
  return once(socket, 'connect')
    .then(
      () => true,
      () => false
    )
    .finally(() => socket.destroy())
}

test('a paused broker and all temporary data go away when the test process is killed', async () => {
  const home = tempDir('reaper')
  onTestFinished(home.remove)
  const child = spawn(process.execPath, ['--input-type=module', '-e', TEST_PROCESS, `${home.path}/kept`], {
    env: { ...process.env, STREAMBUS_TEST_DIR: home.path },
    stdio: ['ignore', 'pipe', 'inherit']
  })
  const port = Number(String(await once(child.stdout, 'data')))
  const before = [fs.readdirSync(home.path).length, await isListening(port)]
  child.kill('SIGKILL')
  expect(before).toEqual([3, true])
  await expect.poll(() => fs.readdirSync(home.path)).toEqual(['kept'])
  await expect.poll(() => isListening(port)).toBe(false)
})
