/* A Redis module that only has a name, and so cannot be loaded twice. A context begins with the function that finds the API. */
int RedisModule_OnLoad(void *context) {
  int (*find)(const char *, void *) = *(void **)context;
  int (*is_taken)(const char *);
  void (*set_name)(void *, const char *, int, int);
  find("RedisModule_IsModuleNameBusy", &is_taken);
  find("RedisModule_SetModuleAttribs", &set_name);
  if (is_taken("stand-in")) return 1;
  set_name(context, "stand-in", 1, 1);
  return 0;
}
