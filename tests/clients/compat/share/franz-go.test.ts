import path from 'node:path'
import { FRANZ_GO, goCommand } from '../../../support/client-commands.ts'
import { runShareScenarios } from './run-scenarios.ts'

const command = await goCommand(path.join(import.meta.dirname, 'workers/share-members.go'), [FRANZ_GO])

await runShareScenarios('franz-go', command, ['renew', 'recordLimit'])
