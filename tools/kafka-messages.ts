// `npm run kafka-messages`: downloads Apache Kafka's message definitions, once, and prints their folder. They come in
// the kafka-clients jar, which Maven fetches.
import fs from 'node:fs'
import path from 'node:path'
import { runOk } from '../tests/clients/compat/run.ts'
import { jars, KAFKA } from '../tests/support/client-commands.ts'

const VERSION = '4.4.0'
const FOLDER = 'common/message'

const classpath = await jars([`${KAFKA}:kafka-clients:${VERSION}`])
if (classpath === null) {
  console.error("cannot download Kafka's message definitions: mvn is not on the PATH")
  process.exit(1)
}
const home = path.dirname(classpath)
if (!fs.existsSync(path.join(home, FOLDER))) {
  process.chdir(home)
  await runOk('jar', ['xf', `kafka-clients-${VERSION}.jar`, FOLDER])
}
console.log(path.join(home, FOLDER))
