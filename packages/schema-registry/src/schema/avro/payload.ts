// Can a program with this Avro schema read these bytes?

import type { PayloadReader } from '../payload-reader.ts'
import { type AvroType, branchName } from './types.ts'

const INT_MAX = 2n ** 31n

/** Throws PayloadProblem. */
export function checkAvro(root: AvroType, reader: PayloadReader): void {
  readValue(root, reader)
  if (reader.remaining > 0) reader.fail(`${reader.remaining} bytes too many`)
}

function readValue(type: AvroType, reader: PayloadReader): void {
  switch (type.kind) {
    case 'null':
      return
    case 'boolean':
      if (reader.byte() > 1) reader.fail('neither true nor false')
      return
    case 'int': {
      const value = reader.zigZag()
      if (value >= INT_MAX || value < -INT_MAX) reader.fail(`${value} is no int`)
      return
    }
    case 'long':
      return void reader.zigZag()
    case 'float':
      return reader.skip(4)
    case 'double':
      return reader.skip(8)
    case 'bytes':
      return reader.skip(Number(reader.zigZag()))
    case 'string':
      return void reader.text(Number(reader.zigZag()))
    case 'fixed':
      return reader.skip(type.size)
    case 'enum': {
      const index = Number(reader.zigZag())
      if (type.symbols[index] === undefined) reader.fail(`${index} is none of the ${type.symbols.length} symbols`)
      return
    }
    case 'union': {
      const index = Number(reader.zigZag())
      const branch = type.branches[index]
      if (branch === undefined) return reader.fail(`${index} is none of ${type.branches.map(branchName).join(', ')}`)
      return reader.within(branchName(branch), () => readValue(branch, reader))
    }
    case 'record':
      for (const { name, type: inner } of type.fields) reader.within(name, () => readValue(inner, reader))
      return
    case 'array':
      return readBlocks(reader, () => readValue(type.items, reader))
    case 'map':
      return readBlocks(reader, () => {
        reader.text(Number(reader.zigZag()))
        readValue(type.values, reader)
      })
  }
}

function readBlocks(reader: PayloadReader, readItem: () => void): void {
  let index = 0
  for (;;) {
    const count = Number(reader.zigZag())
    if (count === 0) return
    // A negative count is followed by the size of the block.
    if (count < 0) reader.zigZag()
    const from = reader.position
    for (let left = Math.abs(count); left > 0; left--) {
      reader.within(index++, readItem)
      // Items without bytes, such as nulls, can be as many as anybody says.
      if (reader.position === from) break
    }
  }
}
