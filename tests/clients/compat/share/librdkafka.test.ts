import path from 'node:path'
import { pythonCommand } from '../../../support/client-commands.ts'
import { runShareScenarios } from './run-scenarios.ts'

await runShareScenarios(
  'librdkafka',
  await pythonCommand(path.join(import.meta.dirname, 'workers/share_members.py')),
  []
)
