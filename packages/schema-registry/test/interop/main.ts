// Round-trips generated schemas and values with Avro's Java library and Google's protobuf, in both directions.
import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import * as fc from 'fast-check'
import { exitWithUsage, parseOptions } from '../../../../tools/script-options.ts'
import { recordCodec } from '../../src/codec/index.ts'
import { protobufFormat } from '../../src/schema/protobuf/format.ts'

const USAGE = `usage: npm run test:long registry-interop -- [options]

Needs --avro-jar, --python or both.

  --avro-jar FILE  avro-tools 1.12.1 or later from Maven Central; needs java
  --python FILE    a Python interpreter with grpcio-tools
  --protos DIR     with --python: also compares each .proto file below DIR with protoc's descriptor
  --schemas N      schemas generated per format (default 300)`

interface ProtoCase {
  readonly name: string
  readonly text: string
  readonly descriptor: string
  readonly imports: readonly (readonly [string, string])[]
  readonly record?: { readonly prefix: string; readonly hex: string; readonly json: string }
}

const text = { type: 'string' } as const
const { values } = parseOptions(USAGE, { options: { 'avro-jar': text, python: text, protos: text, schemas: text } })
const count = Number(values.schemas ?? 300)
const print = (line: string): boolean => process.stdout.write(`${line}\n`)
const references = new Map<string, string>()

function callPeer([program = '', ...args]: readonly string[], lines: readonly string[] = []): string[] {
  const output = execFileSync(program, args, {
    input: lines.join('\n'),
    encoding: 'utf8',
    maxBuffer: 2 ** 30,
    stdio: 'pipe'
  })
  return output.trimEnd().split('\n')
}

function report(what: string, verdicts: readonly string[]): void {
  const wrong = verdicts.filter(verdict => verdict !== 'same')
  for (const verdict of wrong.slice(0, 5)) print(verdict.slice(0, 3_000))
  print(`${what}: ${verdicts.length - wrong.length} of ${verdicts.length} agree`)
  if (wrong.length > 0) process.exitCode = 1
}

async function avroSchemas(): Promise<string[]> {
  let names = 0
  const named = (type: string, more: object): object => ({ type, name: `n${names % 2}.T${names++}`, ...more })
  const recordOf = (types: readonly unknown[]): object =>
    named('record', { fields: types.map((type, n) => ({ name: `f${n}`, type })) })
  const { root } = fc.letrec<Record<'root' | 'plain' | 'any', unknown>>(tie => ({
    root: fc.array(tie('any'), { minLength: 1, maxLength: 4 }).map(recordOf),
    any: fc.oneof(
      tie('plain'),
      tie('plain').map(type => ['null', named('fixed', { size: 1 }), type])
    ),
    plain: fc.oneof(
      { maxDepth: 3 },
      fc.constantFrom('boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'),
      fc.nat(4).map(size => (size > 0 ? named('fixed', { size }) : named('enum', { symbols: ['A', 'B'] }))),
      tie('any').map(items => ({ type: 'array', items })),
      tie('any').map(type => ({ type: 'map', values: type })),
      tie('root')
    )
  }))
  return (await fc.sample(root, { numRuns: count, seed: 1 })).map(schema => JSON.stringify(schema))
}

async function checkAvro(jar: string): Promise<void> {
  const java = ['java', '-cp', jar, path.join(import.meta.dirname, 'AvroPeer.java')]
  const ours = callPeer(java, await avroSchemas()).map(line => {
    const [schema = '', hex = '', json = ''] = line.split('\t')
    const codec = recordCodec({ schemaType: 'AVRO', schema, references })
    return [schema, hex, codec.encode(json).toString('hex'), codec.decode(Buffer.from(hex, 'hex'))].join('\t')
  })
  report('Avro values', callPeer(java, ours))
}

function matches({ name, text: written, descriptor, imports }: ProtoCase): string {
  const identityOf = (schema: string): string | undefined =>
    protobufFormat.parse(schema, new Map(imports), true).identity?.()
  const stored = protobufFormat.parse(descriptor, new Map(imports), true).canonical
  const [first = '', ...others] = [written, descriptor, stored].map(identityOf)
  const other = others.find(identity => identity !== first)?.split('\n')
  return other === undefined ? 'same' : `${name}: ${first.split('\n').find((line, index) => line !== other[index])}`
}

function checkProtobuf(python: string): void {
  const peer = [python, path.join(import.meta.dirname, 'protobuf_peer.py')]
  const casesOf = (...args: readonly string[]): ProtoCase[] =>
    callPeer([...peer, ...args]).map(line => JSON.parse(line) as ProtoCase)
  const cases = casesOf('generate', String(count))
  const ours = cases.map(({ name, descriptor, record }) => {
    const { prefix = '', hex = '', json = '' } = record ?? {}
    const schema = protobufFormat.parse(descriptor, references, true).canonical
    const codec = recordCodec({ schemaType: 'PROTOBUF', schema, references }, { message: name })
    const encoded = codec.encode(json).toString('hex')
    if (!encoded.startsWith(prefix))
      throw new Error(`${name} has the index ${prefix}, not that of ${encoded}: ${schema}`)
    const ourDescriptor = protobufFormat.parse(schema, references, true).formatted('serialized')
    const ourJson = codec.decode(Buffer.from(prefix + hex, 'hex'))
    return JSON.stringify({ name, hex, ourHex: encoded.slice(prefix.length), ourJson, descriptor, ourDescriptor })
  })
  report('Protobuf values', callPeer([...peer, 'verify'], ours))
  report('Protobuf texts and descriptors', [...new Map(cases.map(each => [each.text, each])).values()].map(matches))
  if (values.protos === undefined) return
  report(
    values.protos,
    casesOf('files', values.protos, ...fs.globSync('**/*.proto', { cwd: values.protos })).map(matches)
  )
}

if (values['avro-jar'] === undefined && values.python === undefined)
  exitWithUsage(USAGE, 'missing --avro-jar or --python')
if (values['avro-jar'] !== undefined) await checkAvro(values['avro-jar'])
if (values.python !== undefined) checkProtobuf(values.python)
