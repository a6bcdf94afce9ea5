// Stands in for the parts of curl and jq that the examples in the docs use, so that their tests need neither program.
// Any other option or filter is an error. Usage: node curl-and-jq.ts curl|jq ARGUMENTS...
import { json } from 'node:stream/consumers'
import { parseArgs } from 'node:util'

async function curl(args: string[]): Promise<string> {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      silent: { type: 'boolean', short: 's' },
      request: { type: 'string', short: 'X' },
      header: { type: 'string', short: 'H', multiple: true },
      data: { type: 'string', short: 'd' }
    }
  })
  const [url] = positionals
  if (url === undefined || positionals.length > 1) throw new Error(`expected one URL: ${positionals.join(' ')}`)
  const body = values.data ?? null
  const headers = new Headers(body === null ? {} : { 'content-type': 'application/x-www-form-urlencoded' })
  for (const header of values.header ?? []) {
    const colon = header.indexOf(':')
    headers.set(header.slice(0, colon), header.slice(colon + 1))
  }
  const response = await fetch(url, { method: values.request ?? (body === null ? 'GET' : 'POST'), headers, body })
  return response.text()
}

/** Filters: `.field`, and `[.field, .field]`. */
async function jq(args: string[]): Promise<string> {
  const options = { 'compact-output': { type: 'boolean', short: 'c' } } as const
  const { values, positionals } = parseArgs({ args, options, allowPositionals: true })
  const filter = positionals.join(' ')
  const input = (await json(process.stdin)) as Record<string, unknown>
  const field = (path: string): unknown => {
    if (!/^\.\w+$/.test(path)) throw new Error(`unsupported filter: ${filter}`)
    return input[path.slice(1)] ?? null
  }
  const list = /^\[(.*)\]$/.exec(filter)?.[1]
  const output = list === undefined ? field(filter) : list.split(/, */).map(field)
  return `${JSON.stringify(output, null, values['compact-output'] === true ? 0 : 2)}\n`
}

const [program, ...args] = process.argv.slice(2)
process.stdout.write(await (program === 'curl' ? curl(args) : jq(args)))
