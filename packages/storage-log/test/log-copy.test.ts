import { readWhole } from '@streambus/base'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { LogCopy } from '../src/index.ts'
import { DIRECTORY } from './helpers.ts'
import { LOG_CONFIGS, LOG_STEPS, LogRun } from './lookup/log-run.ts'

const COPY = '/copy'

function filesIn({ world: { disk } }: LogRun, directory: string): Record<string, string> {
  const names = disk.list(directory).map(({ name }) => name)
  return Object.fromEntries(names.map(name => [name, readWhole(disk, `${directory}/${name}`).toString('hex')]))
}

/** As on a follower, later batches reuse the offsets and positions with different bytes. */
function truncate({ world }: LogRun, back: number): void {
  world.round = null
  world.log.truncateTo(Math.max(0, world.end - back))
  world.cutAt(world.log.logEndOffset)
}

// After a power loss, a finished copy has the files of the log, whatever happened between its chunks.
test('planted: the copy of a moved log is not fsynced', async () => {
  const steps = fc.oneof(
    { weight: 4, arbitrary: LOG_STEPS.filter(step => step.do !== 'restart') },
    { weight: 2, arbitrary: fc.record({ do: fc.constant('copy' as const), chunks: fc.nat(12) }) },
    { weight: 1, arbitrary: fc.record({ do: fc.constant('truncate' as const), back: fc.nat(6) }) }
  )
  await fc.assert(
    fc.property(LOG_CONFIGS, fc.array(steps, { maxLength: 80, size: 'max' }), (config, all) => {
      const run = new LogRun(config)
      const { disk, log } = run.world
      disk.makeDirectory(COPY)
      disk.syncDirectory('/')
      const copy = new LogCopy(disk, log, COPY)
      let pass = copy.pass(() => 70)
      for (const step of all) {
        if (step.do === 'truncate') truncate(run, step.back)
        else if (step.do !== 'copy') run.take(step)
        else for (let left = step.chunks; left > 0; left--) if (pass.next().done) pass = copy.pass(() => 70)
        expect(copy.progress.sizeBytes).toBeLessThanOrEqual(log.sizeBytes)
      }
      log.closeClean()
      copy.finish()
      expect(copy.progress).toEqual({ sizeBytes: log.sizeBytes, endOffset: log.logEndOffset })
      const wanted = filesIn(run, DIRECTORY)
      disk.crash()
      expect(filesIn(run, COPY)).toEqual(wanted)
    }),
    { numRuns: 200 }
  )
})
