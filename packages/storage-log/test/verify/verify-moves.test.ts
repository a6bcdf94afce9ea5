import { expect, it } from 'vitest'
import { pendingSegmentName } from '../../src/file-names.ts'
import { DIRECTORY } from '../helpers.ts'
import { storedLog, verify } from './fixtures.ts'

it.each(['future', 'moved'])('a -%s directory is not reported as a leftover that may be deleted', async kind => {
  const { disk } = storedLog('clean')
  disk.makeDirectory(`/data/t-0.AAAAAAAAAAAAAAAAAAAAAQ-${kind}`)
  expect(JSON.stringify((await verify(disk)).findings)).toContain('unfinished move')
})

it('the segment of a pending roll is not reported as an unknown file', async () => {
  const { disk } = storedLog('clean')
  disk.open(`${DIRECTORY}/${pendingSegmentName(999_999)}`, { create: true }).close()
  expect(JSON.stringify((await verify(disk)).findings)).toContain('unfinished segment roll')
})
