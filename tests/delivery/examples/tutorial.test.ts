import { once } from 'node:events'
import fs from 'node:fs'
import net from 'node:net'
import { tempDir } from '@streambus/testkit'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Cleanup } from '../../faults/durability/cleanup.ts'
import { tutorial } from './tutorial.ts'
import { stepsOf } from './tutorial-page.ts'

test('every command of the tutorial goes into a terminal that is free, and all are stopped at the end', () => {
  const steps = stepsOf(fs.readFileSync(new URL('../../../docs/TUTORIAL.md', import.meta.url), 'utf8'))
  const busy = new Set<number>()
  const misplaced = steps.filter(step => {
    if (step.kind === 'interrupt') return !busy.delete(step.terminal)
    if (step.kind !== 'run') return false
    const isBusy = busy.has(step.terminal)
    if (step.command.startsWith('npm ')) busy.add(step.terminal)
    return isBusy
  })
  expect(steps).toContainEqual({ kind: 'run', terminal: 1, command: 'npm run cluster' })
  expect({ misplaced, busy: [...busy] }).toEqual({ misplaced: [], busy: [] })
})

test('the tutorial is skipped, without a connection, if one of its ports is in use', async () => {
  const onConnection = vi.fn<() => void>()
  const server = net.createServer(onConnection).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const directory = tempDir('tutorial')
  const log = vi.spyOn(console, 'log').mockImplementation(() => {})
  onTestFinished(() => {
    log.mockRestore()
    server.close()
    directory.remove()
  })
  const { port } = server.address() as net.AddressInfo
  await tutorial({ directory: directory.path, cleanup: new Cleanup(), ports: [port] })
  expect(log).toHaveBeenCalledExactlyOnceWith(expect.stringMatching(/^SKIPPED tutorial: /))
  expect(onConnection).not.toHaveBeenCalled()
  expect(fs.readdirSync(directory.path)).toEqual([])
})
