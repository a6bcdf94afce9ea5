import { expect, it } from 'vitest'
import { storedLog, verify } from './fixtures.ts'

it.each(['future', 'moved'])('a -%s directory is not reported as a leftover that may be deleted', async kind => {
  const { disk } = storedLog('clean')
  disk.makeDirectory(`/data/t-0.AAAAAAAAAAAAAAAAAAAAAQ-${kind}`)
  expect(JSON.stringify((await verify(disk)).findings)).toContain('unfinished move')
})
