// Keeps a collection in sync with the documents of a Git repository. docs/keep-in-sync.md explains the design.
using MiniMilvus.Client;
using MiniMilvus.Core.Errors;
using MiniMilvus.Embedded;
using MiniMilvus.Pipeline;

Dictionary<string, string?> options = new()
{
    ["--repository"] = ".",
    ["--address"] = null,
    ["--alias"] = "docs",
    ["--model"] = "minilm",
    ["--switch-to"] = null,
};
foreach (var option in args.Chunk(2))
{
    if (option is not [var name, { Length: > 0 } value] || !options.ContainsKey(name))
    {
        Console.Error.WriteLine($"Pipeline: expected an option and its value, found '{string.Join(' ', option)}'\n"
            + "usage: Pipeline [--repository FOLDER] [--address HOST:PORT] [--alias NAME] [--model MODEL] [--switch-to MODEL]");
        return 2;
    }

    options[name] = value;
}

try
{
    var (address, alias) = (options["--address"], options["--alias"]!);
    var firstModel = Model.Named(options["--model"]!);
    var nextModel = options["--switch-to"] is { } next ? Model.Named(next) : null;

    // With a server, the switch is a process of its own. An embedded database has one owner, which must do both jobs.
    var repository = nextModel is null || address is null ? new GitRepository(options["--repository"]!) : null;
    await using var embedded = address is null ? await EmbeddedMilvus.OpenAsync("pipeline-data") : null;
    using var client = embedded?.Client ?? MilvusClient.FromEnvironment(address!);
    List<Task> jobs = [];
    if (repository is not null)
    {
        if (!await client.HasCollectionAsync(alias))
        {
            await client.CreateAliasAsync(await DocumentIndex.CreateAsync(client, alias, firstModel), alias);
        }

        jobs.Add(Jobs.SyncAsync(client, alias, repository));
    }

    if (nextModel is not null)
    {
        jobs.Add(Jobs.SwitchModelAsync(client, alias, nextModel));
    }

    await foreach (var job in Task.WhenEach(jobs))
    {
        await job;
    }

    return 0;
}
catch (Exception e) when (e is MilvusException or MiniMilvusException or InvalidOperationException or UriFormatException
    or Grpc.Core.RpcException or System.ComponentModel.Win32Exception)
{
    Console.Error.WriteLine($"Pipeline: {(e as Grpc.Core.RpcException)?.Status.Detail ?? e.Message}");
    return 1;
}
