// Objects and plans for the tests of the controllers.
#ifndef TEST_UNIT_CONTROLLER_FIXTURE_H
#define TEST_UNIT_CONTROLLER_FIXTURE_H

#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <sstream>
#include <string>

#include <gfs/controller/desired.h>
#include <gfs/controller/object.h>

#include "support/paths.h"

inline std::string slurp(const std::string &path)
{
    std::ifstream in(path);
    std::stringstream out;

    EXPECT_TRUE(in.good()) << path;
    out << in.rdbuf();
    return out.str();
}

// One object from YAML text; fails the test when it does not parse.
struct Object {
    gfs_object *ptr = nullptr;

    explicit Object(const std::string &text, const char *ns = "default")
    {
        gfs_diags diags;
        gfs_manifest *manifest = nullptr;
        gfs_buf out;

        gfs_buf_init(&out, 1 << 16);
        EXPECT_EQ(gfs_diags_init(&diags, "x.yaml"), 0);
        int rc = gfs_manifest_parse(text.data(), text.size(), ns, &diags, &manifest);
        gfs_diags_print(&diags, &out);
        EXPECT_EQ(rc, 0) << gfs_buf_str(&out);
        if (rc == 0) {
            ptr = gfs_manifest_take(manifest, 0);
        }
        gfs_manifest_free(manifest);
        gfs_diags_fini(&diags);
        gfs_buf_fini(&out);
    }

    ~Object()
    {
        gfs_object_free(ptr);
    }

    Object(const Object &) = delete;
    Object &operator=(const Object &) = delete;
};

inline std::string sample(const char *name)
{
    return slurp((std::string(GFS_SOURCE_DIR) + "/examples/objects/") + name);
}

// Facts of one machine with a state directory.
struct Machine {
    gfs_facts facts = {};

    Machine()
    {
        facts.mount_root = "/runtime-mnt";
        facts.hosts_file = "/state/hosts";
        facts.pods_dir = "/state/pods";
        facts.tls_dir = "/state/tls";
    }
};

struct Plan {
    gfs_plan *ptr = nullptr;
    int rc = 0;
    gfs_err err = GFS_ERR_INIT;

    Plan(const Object &dataset, const Object &runtime, const gfs_facts &facts)
    {
        rc = gfs_desired(dataset.ptr, runtime.ptr, &facts, &ptr, &err);
    }

    ~Plan()
    {
        gfs_plan_free(ptr);
    }

    Plan(const Plan &) = delete;
    Plan &operator=(const Plan &) = delete;

    gfs_plan *operator->() const
    {
        return ptr;
    }

    // Everything that is planned, line by line.
    std::string print() const
    {
        std::ostringstream out;
        auto kvs = [&](const char *what, const gfs_kvs &list) {
            for (size_t i = 0; i < list.n; i++) {
                out << "  " << what << " " << list.items[i].key << "=" << list.items[i].value
                    << "\n";
            }
        };

        for (size_t i = 0; i < ptr->n_pods; i++) {
            const gfs_pod &pod = ptr->pods[i];

            out << gfs_role_name(pod.role) << " " << pod.ns << "/" << pod.name
                << " port=" << pod.rpc_port << "\n";
            for (size_t d = 0; d < pod.n_dirs; d++) {
                out << "  directory " << pod.dirs[d] << "\n";
            }
            kvs("environment", pod.env);
            kvs("property", pod.properties);
        }
        for (size_t i = 0; i < ptr->desired[GFS_ROLE_MASTER]; i++) {
            out << "service " << ptr->ns << "/" << ptr->pods[i].name << "\n";
            out << "  port rpc=" << ptr->ports.master_rpc << "\n";
            out << "  port web=" << ptr->ports.master_web << "\n";
            out << "  port embedded=" << ptr->ports.master_journal << "\n";
        }

        const gfs_volume &v = ptr->volume;

        out << "volume " << v.pv << " claim=" << v.ns << "/" << v.pvc << " capacity=" << v.capacity
            << "\n";
        for (size_t i = 0; i < v.n_access_modes; i++) {
            out << "  access " << v.access_modes[i] << "\n";
        }
        kvs("label", v.labels);
        kvs("attribute", v.attributes);
        return out.str();
    }
};

// Compares with test/golden/controller/NAME; GFS_UPDATE_GOLDEN=1 writes the file instead.
inline void expect_golden(const std::string &name, const std::string &text)
{
    std::string path = (std::string(GFS_SOURCE_DIR) + "/test/golden/controller/") + name;

    if (getenv("GFS_UPDATE_GOLDEN") != nullptr) {
        std::ofstream(path) << text;
        return;
    }

    EXPECT_EQ(slurp(path), text) << "GFS_UPDATE_GOLDEN=1 rewrites " << path;
}

#endif
