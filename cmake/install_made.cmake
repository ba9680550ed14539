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

# The pages of docs/, the alerts and the dashboard are installed beside README.md, so links into and out of docs/ change.
file(GLOB_RECURSE pages RELATIVE ${source} ${source}/docs/*.md)
file(GLOB others RELATIVE ${source} ${source}/*.md ${source}/clients/*/README.md)
foreach(page ${pages} ${others})
  string(REGEX REPLACE "^docs/" "" place ${page})
  string(REGEX REPLACE "[^/]+$" "" folder ${place})
  string(REGEX REPLACE "[^/]+" ".." top "${folder}")
  file(READ ${source}/${page} text)
  string(REPLACE "](${top}../" "](${top}" text "${text}")
  string(REPLACE "](${top}docs/" "](${top}" text "${text}")
  string(REGEX REPLACE "]\\(${top}deploy/(alerts.yml|grafana.json)" "](${top}\\1" text "${text}")
  string(REGEX REPLACE "\\[([^]]*)]\\(${top}(src|sim)/[^)]*\\)" "\\1" text "${text}") # the source is not installed
  if(EXISTS ${root}/share/doc/brigade/${place})
    file(WRITE ${root}/share/doc/brigade/${place} "${text}")
  endif()
endforeach()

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
