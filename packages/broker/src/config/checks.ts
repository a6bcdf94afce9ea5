/** The checks of settings that can be imported without loading the broker. */
export { didYouMean } from './suggest.ts'
export { validateTopicConfigs } from './topic.ts'
