# install_kept [NAME…]: installs the kept packages, and those of the named packages that are not among them.
install_kept() {
    local name files names=() provided=' '
    mapfile -t files < <(find "$KEPT" -name '*.deb' | sort)
    for name in "${files[@]}"; do provided+="$(dpkg-deb --field "$name" Package) "; done
    for name in "$@"; do [[ $provided == *" ${name%%=*} "* ]] || names+=("$name"); done
    apt-get -q install -- "${files[@]}" "${names[@]}" ||
        fail "packages could not be installed on $(this_system). A new release of the base can need other packages of Mesos"
}

# keep_from_archive SOURCE LIST NAME…: downloads and keeps the packages that install_kept would take from the archive in LIST.
keep_from_archive() {
    local plan offer name version only=(-o "Dir::Etc::sourcelist=$2" -o Dir::Etc::sourceparts=- -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache=)
    echo 'APT::Get::Simulate "true";' >"$workshop/simulate.conf"
    plan=$(APT_CONFIG=$workshop/simulate.conf install_kept "${@:3}") || { echo "$plan" && exit 1; }
    while read -r name version; do
        offer=$(apt-cache "${only[@]}" madison "$name" | grep -F " $version | ") || continue
        # A dependency that the distribution has too keeps getting its updates.
        [[ " ${*:3} " == *" $name"[\ =]* || $(apt-cache madison "$name" | grep -F " $version | ") == "$offer" ]] || continue
        keep_download "$1" "$name=$version"
    done < <(sed -n 's/^Inst \([^ ]*\) [^(]*(\([^ ]*\) .*/\1 \2/p' <<<"$plan")
}

# keep_download SOURCE PACKAGE
keep_download() {
    local file
    install -d -o _apt "$workshop/download"
    (cd "$workshop/download" && apt-get -q download "$2" </dev/null) || fail "the package $2 could not be downloaded"
    for file in "$workshop"/download/*.deb; do keep "$1" "$file" "${file##*/}" "$(this_system)"; done
}
