// GET /runbooks and /runbooks/:alert: the runbooks that alerts link to.
import { readFile } from 'node:fs/promises'
import { type AdminResponse, failure, type Route } from '../route.ts'

/** This relative path is the same in a git clone, the npm package and the container image. */
const RUNBOOKS_DIRECTORY = new URL('../../../../../docs/runbooks/', import.meta.url)
/** Allows only letters and digits, to prevent path traversal. Links between runbooks have the `.md` suffix. */
const NAME_PATTERN = /^([A-Za-z0-9]{1,100})(?:\.md)?$/

/** These routes need no login: runbooks are the same in every installation, and on-call staff may have no account. */
export function runbookRoutes(): readonly Route[] {
  return [
    {
      method: 'GET',
      path: '/runbooks',
      summary: 'the index of alert runbooks',
      input: 'unchecked',
      handle: () => runbook('README')
    },
    {
      method: 'GET',
      path: '/runbooks/:alert',
      summary: 'the runbook of one alert',
      input: 'unchecked',
      handle: ({ params }) => runbook(params.get('alert') ?? '')
    }
  ]
}

/** Responds with the Markdown source as plain text, which browsers display and never execute. */
async function runbook(requestedName: string): Promise<AdminResponse> {
  const name = NAME_PATTERN.exec(requestedName)?.[1]
  const text = name === undefined ? null : await read(name)
  if (text === null) return failure(404, 'not_found', 'no runbook has this name; /runbooks lists them')
  return { status: 200, contentType: 'text/plain; charset=utf-8', text }
}

async function read(name: string): Promise<string | null> {
  try {
    return await readFile(new URL(`${name}.md`, RUNBOOKS_DIRECTORY), 'utf8')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
    throw error
  }
}
