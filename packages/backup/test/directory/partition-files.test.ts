import fs from 'node:fs'
import { tempDir } from '@streambus/testkit'
import { afterEach, expect, it } from 'vitest'
import { closeAll, filesToCopy, openPartition } from '../../src/directory/partition-files.ts'

const SEGMENTS = ['0', '5'].flatMap(base =>
  ['log', 'index', 'timeindex', 'txnindex'].map(kind => `${base.padStart(20, '0')}.${kind}`)
)
const FIRST = '0'.repeat(20)
const stops: (() => void)[] = []
afterEach(() => {
  for (const stop of stops.splice(0)) stop()
})

it('selects segments, the indexes of closed segments, and auxiliary files', () => {
  const others = ['partition.metadata', 'leader-epoch-checkpoint', `${FIRST}.snapshot`, `${FIRST}.log.corrupt`]
  const left = [`${FIRST}.log.deleted`, `${FIRST}.log.cleaned`, `${FIRST}.swap.cleaned`, 'x.tmp', 'notes.txt']
  const copied = filesToCopy([...SEGMENTS, ...others, ...left])
  expect(copied).toEqual([...SEGMENTS.slice(0, 5), ...others])
})

it('waits while compaction replaces segments', () => {
  expect(filesToCopy([...SEGMENTS, `${FIRST}.swap`])).toBeNull()
})

it('keeps deleted files readable, and detects a deleted partition', async () => {
  const dir = tempDir('partition')
  stops.push(() => dir.remove())
  for (const name of SEGMENTS) fs.writeFileSync(`${dir.path}/${name}`, name)
  const files = await openPartition(dir.path)
  for (const name of SEGMENTS) fs.unlinkSync(`${dir.path}/${name}`)
  const texts = files?.map(({ descriptor }) => fs.readFileSync(descriptor, 'utf8'))
  expect(texts?.toSorted()).toEqual(SEGMENTS.slice(0, 5).toSorted())
  closeAll(files ?? [])
  expect(await openPartition(`${dir.path}/none`)).toBeNull()
})
