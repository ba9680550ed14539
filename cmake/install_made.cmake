# Part of the installation (cmake/packages.cmake): what is made then. `source`, `build`, `notices` and `run` are set there.
set(root "$ENV{DESTDIR}${CMAKE_INSTALL_PREFIX}")

function(made path) # COMMAND...
  message(STATUS "Making: ${root}/${path}")
  get_filename_component(folder ${root}/${path} DIRECTORY)
  file(MAKE_DIRECTORY ${folder})
  execute_process(COMMAND ${ARGN} OUTPUT_FILE ${root}/${path} COMMAND_ERROR_IS_FATAL ANY)
endfunction()

made(share/man/man1/brigade.1 ${run} man)
made(share/bash-completion/completions/brigade ${run} completion bash)
if(CMAKE_INSTALL_PREFIX STREQUAL "/usr")
  made(share/zsh/vendor-completions/_brigade ${run} completion zsh)
else()
  made(share/zsh/site-functions/_brigade ${run} completion zsh)
endif()
made(share/fish/vendor_completions.d/brigade.fish ${run} completion fish)
if(notices)
  made(share/doc/brigade/THIRD_PARTY python3 ${source}/scripts/third_party ${build})
endif()

# The unit reads /etc/brigade, wherever below /usr the program is. Settings that are there stay as they are.
if(CMAKE_INSTALL_PREFIX MATCHES "^/usr(/local)?/?$")
  set(settings "$ENV{DESTDIR}/etc/brigade")
else()
  set(settings "${root}/etc/brigade")
endif()
if(NOT EXISTS ${settings}/node.conf)
  message(STATUS "Installing: ${settings}/node.conf")
  file(COPY ${source}/deploy/node.conf DESTINATION ${settings} FILE_PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
endif()
