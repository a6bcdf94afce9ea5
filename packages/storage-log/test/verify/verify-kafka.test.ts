import { readWhole } from '@streambus/base'
import type { MemoryDisk } from '@streambus/testkit'
import { describe, expect, it } from 'vitest'
import { splitChecksumLine } from '../../src/directory/checkpoints.ts'
import { DIRECTORY } from '../helpers.ts'
import { contents, corruptionFindings, names, overwrite, storedLog, verify } from './fixtures.ts'

const META = 'cluster.id=AAAAAAAAAAAAAAAAAAAAAQ\nnode.id=1\nversion=1\n'
const JAVA_COMMENT = '#\n#Thu Jan 01 00:00:00 UTC 2026\n'

function write(disk: MemoryDisk, name: string, text: string): void {
  overwrite(disk, `/data/${name}`, Buffer.from(text))
}

/** A cleanly stopped log directory with small files as Kafka writes them. */
function kafkaDirectory(): MemoryDisk {
  const { disk } = storedLog('clean')
  for (const { name, isDirectory } of disk.list('/data')) {
    if (!isDirectory && !name.endsWith('-checkpoint')) disk.unlink(`/data/${name}`)
  }
  for (const directory of ['/data', DIRECTORY]) {
    for (const { name } of disk.list(directory).filter(entry => entry.name.endsWith('-checkpoint'))) {
      const path = `${directory}/${name}`
      overwrite(disk, path, Buffer.from(splitChecksumLine(readWhole(disk, path)).text))
    }
  }
  write(disk, 'meta.properties', JAVA_COMMENT + META)
  write(disk, '.kafka_cleanshutdown', '{"version":0,"brokerEpoch":11}')
  return disk
}

describe("Apache Kafka's log directory", () => {
  it('needs no checksums in its small files', async () => {
    const disk = kafkaDirectory()
    expect((await verify(disk)).findings).toEqual([])
    write(disk, '.kafka_cleanshutdown', '')
    expect((await verify(disk)).findings).toEqual([])
  })

  it('may have trimmed its epochs for a log start that a crash has kept from the checkpoint', async () => {
    const disk = kafkaDirectory()
    const name = 'leader-epoch-checkpoint'
    const trimmed = String(contents(disk, name)).replace(/ (\d+)\n/, (_, start) => ` ${Number(start) + 1}\n`)
    overwrite(disk, `${DIRECTORY}/${name}`, Buffer.from(trimmed))
    expect(corruptionFindings(await verify(disk))).toEqual([])
  })

  it('is still checked for malformed checkpoints and corrupt batches', async () => {
    const disk = kafkaDirectory()
    write(disk, 'log-start-offset-checkpoint', '0\n1\n')
    const [segment = ''] = names(disk, '.log')
    const bytes = Buffer.from(contents(disk, segment))
    bytes.writeUInt8(bytes.readUInt8(70) ^ 1, 70)
    overwrite(disk, `${DIRECTORY}/${segment}`, bytes)
    expect(corruptionFindings(await verify(disk)).map(({ code }) => code)).toEqual(['bad-checkpoint', 'bad-crc'])
  })

  it('reports a missing segment, but only warns of later gaps, which a follower may have copied', async () => {
    const disk = kafkaDirectory()
    // Kafka has no index footer in them that records a segment's end.
    for (const name of names(disk, '.txnindex')) disk.unlink(`${DIRECTORY}/${name}`)
    const segments = names(disk, '.log').toSorted()
    for (const index of [1, 3]) disk.unlink(`${DIRECTORY}/${segments[index]}`)
    const gaps = (await verify(disk)).findings.filter(({ code }) => code === 'offset-gap')
    expect(gaps.map(({ severity }) => severity)).toEqual(['damage', 'warning'])
  })

  it.each([
    ['meta.properties', META],
    ['meta.properties', `${JAVA_COMMENT}checksum=00000000\n${META}`],
    ['meta.properties.copy', META],
    ['.ballast', '']
  ])('is not assumed when %s is ours (%j)', async (name, text) => {
    const disk = kafkaDirectory()
    write(disk, name, text)
    const codes = corruptionFindings(await verify(disk)).map(({ code }) => code)
    expect(new Set(codes)).toEqual(new Set(['bad-checkpoint', 'bad-epochs']))
  })
})
