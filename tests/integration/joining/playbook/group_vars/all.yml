# What setup.yml takes from the inventory and from the output of earlier commands.
invitation: "{{ (hostvars[groups.server[0]].found.stdout | from_json).invitation }}"
change: "{{ (hostvars[groups.server[0]].plan.stdout | from_json).id }}"
place: "--address {{ address }} --region {{ region }} --operator {{ operator }}"
options: "{{ '--dir ' ~ enfilade_dir if enfilade_dir is defined else '' }} --json"
enroll: "enfilade enroll {{ invitation }} --name {{ inventory_hostname }} {{ '--tcti ' ~ tcti if tcti is defined else '' }} {{ options }}"
