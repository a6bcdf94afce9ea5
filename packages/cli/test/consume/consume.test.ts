import { afterEach, describe, expect, it } from 'vitest'
import { run } from '../fake-io.ts'
import { FakeKafka } from '../fake-kafka.ts'

let kafka: FakeKafka
afterEach(() => kafka.stop())

async function produce(...lines: string[]): Promise<void> {
  const { exitCode } = await run(['produce', 't', '-a', '1', '-b', kafka.bootstrap], {
    stdin: Buffer.from(lines.join('\n'))
  })
  expect(exitCode).toBe(0)
}

describe('a corrupt batch', () => {
  async function corruptSecondBatch(): Promise<void> {
    kafka = await FakeKafka.start()
    await produce('a', 'b')
    await produce('c', 'd', 'e')
    await produce('f')
    const corruptBatch = kafka.log[1] as Buffer
    corruptBatch[corruptBatch.length - 2] = (corruptBatch.at(-2) as number) ^ 1
  }

  it.each([[], ['--follow']])(
    'stops the output after the valid records, with its offset and how to skip it %s',
    async (...args) => {
      await corruptSecondBatch()
      const { exitCode, stdout, stderr } = await run(['consume', 't', '-b', kafka.bootstrap, ...args])
      expect([exitCode, stdout.toString()]).toEqual([1, 'a\nb\n'])
      expect(stderr).toMatch(/^streambus: partition 0 of t is corrupt at offset 2 .* --partition 0 --offset 5\n$/)
      const behind = await run(['consume', 't', '-b', kafka.bootstrap, '--partition', '0', '--offset', '5'])
      expect([behind.exitCode, behind.stdout.toString()]).toEqual([0, 'f\n'])
    }
  )

  it('is ignored if the record count is reached before it', async () => {
    await corruptSecondBatch()
    const { exitCode, stdout } = await run(['consume', 't', '-b', kafka.bootstrap, '-n', '2'])
    expect([exitCode, stdout.toString()]).toEqual([0, 'a\nb\n'])
  })
})
