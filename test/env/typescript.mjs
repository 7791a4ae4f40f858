// Lets vitest's workers import TypeScript as native modules. Vite's module runner takes several times as long to load the controller.
import module from 'node:module';

// Node 20 has only the hooks that run in a thread of their own.
if (module.registerHooks) module.registerHooks(await import('./typescript-hooks.mjs'));
else module.register('./typescript-hooks.mjs', import.meta.url);
