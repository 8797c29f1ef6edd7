# What is installed beside the programs. Man pages, completion and example files are made of the
# programs' --help and of the manual.
include(GNUInstallDirs)
set(here ${CMAKE_CURRENT_SOURCE_DIR})
set(doc ${CMAKE_INSTALL_DATADIR}/doc/enfilade)

# generated(FILE DESTINATION COMMAND word... DEPENDS file...): FILE is what the command prints.
function(generated file destination)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "" "COMMAND;DEPENDS")
  set(file ${PROJECT_BINARY_DIR}/${file})
  cmake_path(GET file PARENT_PATH folder)
  file(MAKE_DIRECTORY ${folder})
  add_custom_command(OUTPUT ${file} COMMAND ${arg_COMMAND} > ${file} DEPENDS ${arg_DEPENDS} VERBATIM)
  target_sources(manual PRIVATE ${file})
  install(FILES ${file} DESTINATION ${destination})
endfunction()

function(from_help program number) # [OTHER...]: programs that have some of its help texts
  set(frame ${here}/man/${program}.${number}.in)
  generated(man/${program}.${number} ${CMAKE_INSTALL_MANDIR}/man${number}
            COMMAND ${here}/man/page $<TARGET_FILE:${program}> ${frame}
            DEPENDS ${program} ${ARGN} man/page man/commands ${frame})
  generated(completion/${program} ${CMAKE_INSTALL_DATADIR}/bash-completion/completions
            COMMAND ${here}/completion/generate $<TARGET_FILE:${program}>
            DEPENDS ${program} ${ARGN} completion/generate completion/bash.in man/commands)
endfunction()

function(from_manual name number summary page) # [SECTION...]
  generated(man/${name}.${number} ${CMAKE_INSTALL_MANDIR}/man${number}
            COMMAND ${here}/man/from-manual ${name}.${number} ${summary} ${here}/manual/reference/${page} ${ARGN}
            DEPENDS man/from-manual manual/reference/${page})
endfunction()

add_custom_target(manual ALL)
from_help(enfilade 1 enfilade-admin)
from_help(enfilade-admin 1 enfilade)
from_help(enfilade-gpu-evidence 1)
set(examples client.yaml agent.yaml)
generated(man/libenfilade.3 ${CMAKE_INSTALL_MANDIR}/man3
          COMMAND ${here}/man/page ${PROJECT_SOURCE_DIR}/orchestrator/enfilade.h ${here}/man/libenfilade.3.in
          DEPENDS man/page man/libenfilade.3.in ${PROJECT_SOURCE_DIR}/orchestrator/enfilade.h)
if(NOT CLIENT_ONLY)
  from_help(enfilade-node 8)
  from_help(enfilade-tokend 8)
  from_help(enfilade-tpm-list 8)
  install(PROGRAMS enfilade-trial TYPE BIN)
  generated(man/enfilade-trial.1 ${CMAKE_INSTALL_MANDIR}/man1 COMMAND ${here}/man/page ${here}/enfilade-trial ${here}/man/enfilade-trial.1.in
            DEPENDS enfilade-trial man/page man/enfilade-trial.1.in)
  list(APPEND examples node.yaml tokend.yaml spec.yaml)
  install(FILES systemd/enfilade.tmpfiles DESTINATION lib/tmpfiles.d RENAME enfilade.conf)
  install(DIRECTORY systemd/hsm DESTINATION ${CMAKE_INSTALL_DATADIR}/enfilade)
endif()
if(HELPERS)
  from_help(enfilade-collateral 1)
  from_help(enfilade-jwt 1)
  from_help(enfilade-manifest 1)
  install(FILES kubernetes/sidecar.Dockerfile kubernetes/sidecar.yaml kubernetes/job.yaml kubernetes/namespace.yaml kubernetes/token-policy.yaml
          kubernetes/issuer.yaml kubernetes/archive.Dockerfile kubernetes/variables.yaml
          DESTINATION ${CMAKE_INSTALL_DATADIR}/enfilade/kubernetes)
endif()
if(TARGET enfilade-bridge)
  from_help(enfilade-bridge 1)
  install(FILES systemd/enfilade-bridge@.service DESTINATION lib/systemd/system)
  install(FILES kubernetes/kms.yaml kubernetes/vault.yaml kubernetes/Dockerfile DESTINATION ${CMAKE_INSTALL_DATADIR}/enfilade/kubernetes)
endif()

find_program(LOWDOWN lowdown)
if(LOWDOWN)
  if(NOT CLIENT_ONLY)
    from_manual(enfilade-node.yaml 5 "configuration of a node" configuration.md node.yaml)
    from_manual(enfilade-tokend.yaml 5 "how a node reaches its HSM" configuration.md tokend.yaml)
    from_manual(enfilade-spec.yaml 5 "specification of a network for tests" configuration.md spec.yaml)
  endif()
  from_manual(enfilade-client.yaml 5 "configuration of workloads and operators" configuration.md client.yaml Attesters)
  from_manual(enfilade-agent.yaml 5 "who may have which secret of the agent" configuration.md agent.yaml)
  generated(man/enfilade-fleet.1 ${CMAKE_INSTALL_MANDIR}/man1
            COMMAND ${here}/man/from-manual enfilade-fleet.1 "admit machines with a provisioning key" ${here}/manual/guides/fleets.md
            DEPENDS man/from-manual manual/guides/fleets.md)
  from_manual(enfilade-documents 5 "the signed documents of a network" documents.md)
  from_manual(enfilade-network 5 "the file that describes a network" network.md)
  from_manual(enfilade-policy 5 "who may open a secret" policy.md)
  from_manual(enfilade-archive 7 "the archive for any Linux" archive.md)
  from_manual(enfilade-decryption 7 "decryption keys that stay in an HSM" decryption.md)
  from_manual(enfilade-threats 7 "the threat model" threat-model.md)
  from_manual(enfilade-errors 7 "errors, exit codes and remedies" errors.md)
  from_manual(enfilade-limits 7 "fixed limits and timeouts" limits.md)
  from_manual(enfilade-logs 7 "log entries, exports, receipts and pruning" logs.md)
  from_manual(enfilade-metrics 7 "metrics, status and alerts" metrics.md)
  from_manual(enfilade-performance 7 "measured figures and their methods" performance.md)
  from_manual(enfilade-tested 7 "what was tested on what" tested.md)
  from_manual(enfilade-earlier 7 "data of earlier releases" earlier-releases.md)
else()
  message(STATUS "No lowdown: the man pages of the reference are left out")
endif()

foreach(file ${examples}) # the first example in its section
  generated(examples/${file} ${doc}/examples
            COMMAND sed -e "1,/^## ${file}/d" ${here}/manual/reference/configuration.md | sed -e "1,/^```yaml/d" -e "/^```/Q"
            DEPENDS manual/reference/configuration.md)
endforeach()

install(PROGRAMS enfilade-fleet DESTINATION ${CMAKE_INSTALL_BINDIR})
install(DIRECTORY manual/ DESTINATION ${doc})
add_subdirectory(boot)

# deploy/archive/pack compiles these itself. Here they get the project's warnings and lint.
if(TESTS AND CMAKE_SYSTEM_PROCESSOR MATCHES "^(x86_64|aarch64)$")
  add_library(archive_sources OBJECT archive/launcher.c archive/no_openssl_config.c archive/restore_environment.c)
  target_link_libraries(archive_sources PRIVATE PkgConfig::OPENSSL)
endif()
