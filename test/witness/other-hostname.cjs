// With another host name, paws-top takes the engine for that of a virtual machine, and uses tunnels.
require('node:os').hostname = () => 'laptop';
require('node:module').syncBuiltinESMExports();
