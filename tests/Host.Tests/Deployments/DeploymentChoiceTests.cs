using System.Text;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Maintenance.Moving;
using MiniMilvus.Maintenance.Repair;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker;
using MiniMilvus.Woodpecker.Quorum;
using static MiniMilvus.Host.MetaType;
using static MiniMilvus.Host.StorageType;

namespace MiniMilvus.Host.Tests.Deployments;

/// <summary>Which stores a server or a command opens, for every combination of settings and existing data (D2).</summary>
public sealed class DeploymentChoiceTests
{
    /// <summary>Written through the opened metadata, and then looked for in every store.</summary>
    private static readonly MetaOperation.Put s_witness = new("witness", "x"u8.ToArray());

    private static readonly (StorageType Storage, MetaType? Meta)[] s_settings =
        [(Local, null), (Local, Embedded), (Local, Etcd), (Remote, null), (Remote, Embedded), (Remote, Bucket), (Remote, Etcd)];

    /// <summary>The table's name for an error, by a part of its message. The first match counts.</summary>
    private static readonly (string Text, string Name)[] s_errors =
    [
        ("is unfinished", "unfinished"), ("was moved to", "moved"), ("the metadata is missing", "missing"),
        ("has no deployment.json", "unmarked"), ("belongs to deployment", "foreign"), ("already holds", "occupied"),
        ("holds no database", "empty"), ("holds no deployment", "empty"), ("expected a data folder", "empty"),
        ("expected a metadata store in", "absent"),
    ];

    private static readonly Dictionary<string, Func<StoredDeployment, Task>> s_data = new()
    {
        ["nothing"] = _ => Task.CompletedTask,
        ["a database in the folder"] = stored => stored.CreateAsync(Local),
        ["a database in the folder, with a registered log store"] = RegisterLogStoreAsync,
        ["objects in the folder, metadata in etcd"] = stored => stored.CreateAsync(Local, Etcd),
        ["a database in the bucket"] = stored => stored.CreateAsync(Remote),
        ["objects in the bucket, metadata in the folder"] = stored => stored.CreateAsync(Remote, Embedded),
        ["objects in the bucket, metadata in etcd"] = stored => stored.CreateAsync(Remote, Etcd),
        ["a database in the bucket, and the empty store of a rejected start in the folder"] = async stored =>
        {
            await stored.CreateAsync(Remote);
            await Assert.ThrowsAsync<MiniMilvusException>(() => stored.CreateAsync(Remote, Embedded));
        },
        ["a database in the bucket, and another one in the folder"] = async stored =>
        {
            await stored.CreateAsync(Remote);
            await stored.CreateAsync(Local);
        },
        ["a database that moved from the folder to the bucket"] = stored => MoveAsync(stored, Local, Embedded, Bucket),
        ["a database in the folder whose metadata moved to etcd"] = stored => MoveAsync(stored, Local, Embedded, Etcd),
        ["metadata that moved from the folder to the bucket"] = stored => MoveAsync(stored, Remote, Embedded, Bucket),
        ["metadata that moved from the folder to etcd"] = stored => MoveAsync(stored, Remote, Embedded, Etcd),
        ["metadata that moved from the bucket to the folder"] = stored => MoveAsync(stored, Remote, Bucket, Embedded),
        ["metadata that moved from the bucket to etcd"] = stored => MoveAsync(stored, Remote, Bucket, Etcd),
        ["a move from the folder to the bucket, killed before its record"] = stored => InterruptAsync(stored, Embedded, Bucket, false),
        ["a move from the folder to the bucket, killed after its record"] = stored => InterruptAsync(stored, Embedded, Bucket, true),
        ["a move from the bucket to the folder, killed before its record"] = stored => InterruptAsync(stored, Bucket, Embedded, false),
        ["a move from the bucket to the folder, killed after its record"] = stored => InterruptAsync(stored, Bucket, Embedded, true),
        ["a folder that was moved, and a mistyped bucket"] = MistypeBucketAsync,
        ["objects in the bucket, damaged metadata in the folder"] = DamageFolderAsync,
        ["a database in the bucket with a damaged journal"] = DamageJournalAsync,
    };

    public static TheoryData<string> Data => [.. s_data.Keys];

    [Theory, MemberData(nameof(Data)), Trait("Speed", "Slow")]
    public async Task Servers_and_commands_open_the_stores_that_the_table_names(string data)
    {
        using var stored = new StoredDeployment();
        await s_data[data](stored);

        var table = new StringBuilder($"## {data}\n");
        foreach (var (storage, meta) in s_settings)
        {
            List<string> cells = [$"{storage} {meta}".ToLowerInvariant().PadRight(15)];
            foreach (var (width, open) in Columns())
            {
                using var copy = await stored.CopyAsync();
                cells.Add((await DescribeAsync(() => open(copy, copy.OptionsFor(storage, meta)))).PadRight(width));
            }

            table.Append(string.Join(' ', cells).TrimEnd()).Append('\n');
        }

        var recorded = await File.ReadAllTextAsync(Path.Combine(AppContext.BaseDirectory, "Golden", "deployment-choices.txt"));
        Assert.True(recorded.ReplaceLineEndings("\n").Contains(table.ToString(), StringComparison.Ordinal), $"found instead:\n{table}");
    }

    [Theory]
    [InlineData(Local, Roles.All, "alone")]
    [InlineData(Local, Roles.All | Roles.LogStore, "alone")]
    [InlineData(Local, Roles.All & ~Roles.Proxy, "in a cluster")]
    [InlineData(Remote, Roles.All, "alone")]
    [InlineData(Remote, Roles.Coordinator, "in a cluster")]
    public async Task Only_a_process_with_every_role_stands_alone(StorageType storage, Roles roles, string expected)
    {
        using var stored = new StoredDeployment();
        await stored.OpenAsync(stored.OptionsFor(storage) with { Roles = roles }, (process, _) =>
        {
            Assert.Equal(expected, process.Plan.IsStandalone ? "alone" : "in a cluster");
            return Task.CompletedTask;
        });
    }

    [Theory]
    [InlineData(Local, Embedded, "folder", "folder")]
    [InlineData(Local, Etcd, "etcd", "folder")]
    [InlineData(Remote, Embedded, "folder", "bucket")]
    [InlineData(Remote, Bucket, "bucket", "bucket")]
    [InlineData(Remote, Etcd, "etcd", "bucket")]
    public async Task Other_roles_and_readers_ask_the_coordinator(StorageType storage, MetaType meta, string metadata, string objects)
    {
        using var stored = new StoredDeployment();
        var options = stored.OptionsFor(storage, meta);
        await using var coordinator = await MiniMilvusServer.StartAsync(options with { Roles = Roles.Coordinator }, stored.Hooks, default);
        options = options with { CoordinatorAddress = coordinator.RoleAddress };

        foreach (var role in new[] { Roles.StreamingNode, Roles.QueryNode, Roles.DataNode, Roles.Proxy, Roles.LogStore })
        {
            await stored.OpenAsync(options with { Roles = role }, async (_, stores) =>
            {
                await stores.Meta.TransactAsync([], [new MetaOperation.Put($"witness/{role}", s_witness.Value)], default);
                Assert.Equal(metadata, await stored.FindAsync($"witness/{role}"));
                Assert.Null(stores.Ownership);
                Assert.Equal(role == Roles.LogStore ? "none" : $"{objects}/{objects}", DescribeData(stores));
            });
        }

        Assert.Equal(meta == Etcd ? "etcd" : "coordinator", await ReadAsync(stored, options));
    }

    private static (int Width, Func<StoredDeployment, HostOptions, Task<string>> Open)[] Columns() =>
    [
        (20, ServeAsync),
        (20, (stored, options) => ServeAsync(stored, options with { Roles = Roles.Coordinator })),
        (20, (stored, options) => ServeAsync(stored, options with
        {
            Woodpecker = options.Woodpecker with { Storage = WoodpeckerStorage.Quorum },
        })),
        (11, ReadAsync),
        (11, RepairAsync),
        (11, (stored, options) => MoveAsync(stored, options, Embedded)),
        (11, (stored, options) => MoveAsync(stored, options, Etcd)),
        (11, (stored, options) => MoveAsync(stored, options, Bucket)),
    ];

    private static async Task<string> DescribeAsync(Func<Task<string>> open)
    {
        try
        {
            return await open();
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            return "!damaged";
        }
        catch (MiniMilvusException e)
        {
            return "!" + (s_errors.FirstOrDefault(error => e.Message.Contains(error.Text, StringComparison.Ordinal)).Name ?? e.Message);
        }
    }

    private static async Task<string> ServeAsync(StoredDeployment stored, HostOptions options)
    {
        var data = "";
        await stored.OpenAsync(options, async (_, stores) =>
        {
            await stores.Meta.TransactAsync([], [s_witness], default);
            data = DescribeData(stores);
        });
        return $"{await stored.FindAsync(s_witness.Key)}/{data}";
    }

    private static string DescribeData(Stores stores)
    {
        var objects = stores.Bucket is null ? "folder" : "bucket";
        return stores.Data?.Log switch
        {
            null => "none",
            LocalWoodpecker => $"{objects}/folder",
            ObjectWoodpecker => $"{objects}/bucket",
            QuorumWoodpecker => $"{objects}/stores",
            var other => throw new InvalidOperationException($"unknown log {other}"),
        };
    }

    private static async Task<string> ReadAsync(StoredDeployment stored, HostOptions options)
    {
        var command = stored.CommandFor(options, TextWriter.Null);
        using var connections = command.Connect();
        using var deployment = await command.OpenAsync(connections, default);
        await deployment.Metadata.ReadAsync(default);
        return deployment.Metadata.Place.Split(' ').First(word => word is "folder" or "bucket" or "etcd" or "coordinator");
    }

    /// <summary>Only the takeover. A repair first reads, and ends if that fails.</summary>
    private static async Task<string> RepairAsync(StoredDeployment stored, HostOptions options)
    {
        await using (var owned = new OwnedResources())
        {
            var command = stored.CommandFor(options, TextWriter.Null);
            var plan = await DeploymentPlan.OfReader(options).ResolveAsync(owned.Add(command.CreateClients()), default);
            var takeover = await MetadataStores.TakeOverAsync(command, plan, owned, () => { }, default);
            await takeover.ApplyAsync([new RepairStep(Consent.Change, "") { Records = [s_witness] }], default);
        }

        return await stored.FindAsync(s_witness.Key);
    }

    /// <summary>Names the store that the move locks first, which is its source unless there is nothing left to copy.</summary>
    private static async Task<string> MoveAsync(StoredDeployment stored, HostOptions options, MetaType to)
    {
        var output = await stored.MoveAsync(options, to);
        if (output.Contains("is already in", StringComparison.Ordinal))
        {
            return "already";
        }

        return output.Contains("the database is now in", StringComparison.Ordinal) ? $"{output.Split(' ')[1]}+data" : output.Split(' ')[1];
    }

    private static async Task MoveAsync(StoredDeployment stored, StorageType storage, MetaType from, MetaType to)
    {
        await stored.CreateAsync(storage, from);
        await stored.MoveAsync(stored.OptionsFor(storage, from), to);
    }

    private static async Task InterruptAsync(StoredDeployment stored, MetaType from, MetaType to, bool isRecorded)
    {
        await stored.CreateAsync(Remote, from);
        await stored.InterruptMoveAsync(to, isRecorded);
    }

    private static Task RegisterLogStoreAsync(StoredDeployment stored) => stored.OpenAsync(stored.OptionsFor(Local), async (_, stores) =>
    {
        var record = """{"version":1,"id":"s","address":"","zone":"","epoch":1,"isFull":false,"isDraining":false}"""u8.ToArray();
        await stores.Meta.TransactAsync([], [new MetaOperation.Put("woodpecker/stores/s", record)], default);
    });

    private static async Task MistypeBucketAsync(StoredDeployment stored)
    {
        await MoveAsync(stored, Remote, Embedded, Bucket);
        foreach (var info in await stored.Bucket.ListAsync("", default).ToListAsync())
        {
            await stored.Bucket.DeleteAsync(info.Key, default);
        }
    }

    private static async Task DamageFolderAsync(StoredDeployment stored)
    {
        await stored.CreateAsync(Remote, Embedded);
        foreach (var file in Directory.GetFiles(Path.Combine(stored.Folder, "meta"), "journal-*"))
        {
            var bytes = await File.ReadAllBytesAsync(file);
            bytes[bytes.AsSpan().IndexOf("deployment"u8)] ^= 1;
            await File.WriteAllBytesAsync(file, bytes);
        }
    }

    private static async Task DamageJournalAsync(StoredDeployment stored)
    {
        await stored.CreateAsync(Remote);
        var journal = new BucketJournal(stored.Bucket, BucketJournal.ServerPrefix, TimeProvider.System);
        await stored.Bucket.PutAsync(journal.Objects.KeyOf(2), new(new byte[64]), PutCondition.Always, default);
    }
}
