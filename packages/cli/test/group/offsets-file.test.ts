import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { formatOffset, parseOffsets } from '../../src/options/offsets-file.ts'

const PLACE = { path: 'f.csv', groupId: 'g, "1"' }

describe('a file of offsets', () => {
  it('has three columns, or four with the group, and may have blank lines and a header', () => {
    const text = 'topic,partition,offset\r\norders, 0 ,5\r\n\n"g, ""1""",orders,1,6\nother,orders,0,9\n'
    expect(parseOffsets(text, PLACE)).toEqual({
      offsets: [
        { topic: 'orders', partition: 0, offset: 5 },
        { topic: 'orders', partition: 1, offset: 6 }
      ],
      otherCount: 1
    })
  })

  it.each([
    'Topic;Partition;Offset\r\norders;0;5\r\n;;\r\n',
    'topic\tpartition\toffset\norders\t0\t5\n',
    '\n"topic","partition","offset"\n"orders","0","5"\n',
    'orders,0,5,,\n,,,,\n',
    'orders,0,5\r',
    'topic,offset,partition,remarks\norders,5,0,\n',
    'sep=;\r\norders;0;5',
    'offset,topic,remarks,partition\n5.0,orders,x,0.0\n'
  ])('%j from a spreadsheet is accepted', text => {
    expect(parseOffsets(text, PLACE)).toEqual({
      offsets: [{ topic: 'orders', partition: 0, offset: 5 }],
      otherCount: 0
    })
  })

  it.each([
    ['orders,"0,5', 'line 1: unterminated quote'],
    ['orders,0', "line 1 has 2 column(s): 'orders,0'; expected topic,partition,offset"],
    ['a,b,c,d,e', 'line 1 has 5 column(s)'],
    ['\norders,x,5', "line 2: partition is 'x'; expected an integer in the range 0 … 2147483647"],
    ['orders,0,-1', "line 1: offset is '-1'; expected an integer in the range 0 … 9007199254740991"],
    ['orders,0,5.000', "line 1: offset is '5.000'; it could mean 5 or 5000"],
    ['topic,offset,part\norders,5,0', 'line 2 cannot be read with the header'],
    ['topic,partition,offset,Offset', 'line 1: the header has the column offset twice'],
    ['orders,0,', "line 1: offset is ''"],
    [',0,5', 'line 1: the topic is empty'],
    ['orders,0,5\norders,0,6', 'line 2: partition 0 of orders is already on line 1']
  ])('%j is rejected with its line', (text, message) => {
    expect(() => parseOffsets(text, PLACE)).toThrow(`--from-file f.csv, ${message}`)
  })

  it('is read as it was written', async () => {
    const topic = fc.stringMatching(/^[a-zA-Z0-9._-]{1,20}$/)
    const row = fc.record({ topic, partition: fc.nat(), offset: fc.maxSafeNat() })
    const rows = fc.uniqueArray(row, { selector: each => `${each.topic}-${each.partition}` })
    await fc.assert(
      fc.property(rows, offsets => {
        expect(parseOffsets(offsets.map(formatOffset).join('\n'), PLACE).offsets).toEqual(offsets)
      })
    )
  })

  it('throws only UsageError', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: fc.constantFrom('a', '1', ',', '"', '\n', ' ') }), text => {
        try {
          parseOffsets(text, PLACE)
        } catch (error) {
          expect((error as Error).message).toMatch(/^--from-file f\.csv, line \d+/)
        }
      })
    )
  })
})

it.each(['offset,0,5', 'g,offset,0,5'])('does not skip the first line %s as a header', text => {
  const { offsets } = parseOffsets(text, { path: 'saved.csv', groupId: 'g' })
  expect(offsets).toEqual([{ topic: 'offset', partition: 0, offset: 5 }])
})

it.each(['group_id', 'Consumer Group'])('skips the other groups of the column %s', name => {
  expect(parseOffsets(`${name},topic,partition,offset\nother,t,0,5`, PLACE)).toEqual({ offsets: [], otherCount: 1 })
})
