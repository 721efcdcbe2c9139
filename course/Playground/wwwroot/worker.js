// Runs the course's C# off the page's thread, so that no run can freeze the tab.
import { dotnet } from './_framework/dotnet.js';

const loaded = dotnet.create().then(runtime => runtime.getAssemblyExports(runtime.getConfig().mainAssemblyName));

// The runtime mistakes a worker that sets "onmessage" for one of its own threads.
addEventListener('message', ({ data }) => loaded.then(exports => {
  postMessage({ hasStarted: true });
  const { Open, Advance } = exports.MiniMilvus.Course.Playground.Program;
  postMessage({ json: Array.isArray(data) ? Advance(...data) : Open(data) });
}).catch(reportError));
