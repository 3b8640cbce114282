// Carries the messages between adapters/lupa.py and bridge.lua. They contain only ASCII.
import createModule from "lua-wasm-bindings/dist/glue/glue-lua-5.1.5.js";
import bridge from "./bridge.lua";

const LUA_REGISTRYINDEX = -10000;
// The minified name under which this build imports C's system(), which os.execute() calls.
const SYSTEM = "s";

export async function createLua(wasm) {
  const compiled = await WebAssembly.compile(wasm);
  const decoder = new TextDecoder();
  const running = []; // the states that are executing a request, innermost last
  let callPython;

  const lua = createModule({
    instantiateWasm(imports, receive) {
      imports.a[SYSTEM] = answer;
      const instance = new WebAssembly.Instance(compiled, imports);
      receive(instance);
      return instance.exports;
    },
  });
  const pushString = lua.cwrap("lua_pushstring", null, ["number", "string"]);
  const loadString = lua.cwrap("luaL_loadstring", "number", ["number", "string"]);
  const getField = lua.cwrap("lua_getfield", null, ["number", "number", "string"]);
  const setField = lua.cwrap("lua_setfield", null, ["number", "number", "string"]);

  function readString(address) {
    return decoder.decode(lua.HEAPU8.subarray(address, lua.HEAPU8.indexOf(0, address)));
  }

  function answer(messageAddress) {
    const state = running.at(-1);
    pushString(state, callPython(readString(messageAddress)));
    setField(state, LUA_REGISTRYINDEX, "reply");
    return 0;
  }

  return {
    setCallback(callable) {
      callPython = callable;
    },
    open() {
      const state = lua._luaL_newstate();
      lua._luaL_openlibs(state);
      loadString(state, bridge);
      lua._lua_call(state, 0, 0);
      return state;
    },
    close(state) {
      lua._lua_close(state);
    },
    request(state, message) {
      running.push(state);
      getField(state, LUA_REGISTRYINDEX, "request");
      pushString(state, message);
      const failed = lua._lua_pcall(state, 1, 1, 0);
      const reply = readString(lua._lua_tolstring(state, -1, 0));
      lua._lua_settop(state, -2);
      running.pop();
      if (failed) throw new Error(reply);
      return reply;
    },
  };
}
