namespace MiniMilvus.Course.Checking;

/// <summary>Surrounds one of the learner's nodes in chapter 11 until the next crash: it is the node's storage, and runs its jobs.</summary>
internal abstract class NodeWatch(LifecycleWorld world, string role, Link files, Link manifest) : ISealedStorage
{
    private readonly SimulatedServer _process = world.Process;

    public List<Act> Running { get; } = [];

    /// <summary>The last change that the node has received.</summary>
    public long Position { get; private set; } = world.State.Manifest.Checkpoint;

    protected LifecycleWorld World => world;

    protected SealedState State => world.State;

    /// <summary>The number of storage calls that have failed.</summary>
    protected int Faults { get; private set; }

    public static string NameOf(Act job) => job switch
    {
        Act.Flush => "the seal",
        Act.BuildIndexes => "the index build",
        Act.Compact => "the compaction",
        Act.Collect => "the garbage collection",
        _ => "the handoff",
    };

    public string NewFileName(string prefix) => $"{prefix}-{++State.FileNames}";

    public Task PutRowsAsync(string file, IReadOnlyList<Change> rows) => PutAsync(files, file, SealedState.Show(rows), rows.ToArray());

    public Task PutIndexAsync(string file, Graph graph) => PutAsync(Link.IndexFiles, file, $"a {graph.Count}-node graph",
        new StoredIndex(graph.Save(), [.. Enumerable.Range(0, graph.Count).Select(graph.VectorOf)]));

    public async Task<IReadOnlyList<Change>> GetRowsAsync(string file) => [.. await GetAsync<Change[]>(file)];

    public async Task<Graph> GetIndexAsync(string file) => (await GetAsync<StoredIndex>(file)).Load();

    public Task<IReadOnlyList<string>> ListAsync() => CallAsync<IReadOnlyList<string>>(
        Link.Garbage, "lists the bucket", () => [.. State.Files.Keys], names => $"[{string.Join(", ", names)}]");

    public Task DeleteAsync(string file) => CallAsync(Link.Garbage, $"deletes {file}", () =>
    {
        State.Delete(file);
        return file;
    });

    public Task<Manifest> ReadManifestAsync() => CallAsync(manifest, "reads the manifest", ReadManifest, read => $"version {read.Version}");

    public virtual Task<bool> TryCommitAsync(Manifest next) => CallAsync(
        Link.Commit,
        $"commits [{string.Join(", ", next.Segments.Select(Show))}] at t{next.Checkpoint}",
        () => State.TryCommit(next),
        isDone => isDone ? $"version {next.Version + 1}" : $"rejected, the version is not {next.Version}");

    /// <summary>The node has inserted these rows into a graph.</summary>
    public abstract void Indexed(List<Change> rows, long distances);

    protected virtual Manifest ReadManifest() => State.Manifest;

    protected virtual void Downloading(string file) { }

    protected T Create<T>(params object[] offered) =>
        world.Parts.Create<T>([.. offered, this, _process, new OpenSegment(graph => new WatchedSegment(world, this, graph))]);

    protected void Deliver(Action<Change> apply)
    {
        while (Position < State.Log.Count)
        {
            apply(State.Log[(int)Position++]);
        }
    }

    /// <summary>Returns whether the job has succeeded. It may fail only if the storage has failed meanwhile.</summary>
    protected async Task<bool> RunAsync(Act job, Func<Task> work)
    {
        var faults = Faults;
        Running.Add(job);
        world.Trace.Add(role, $"begins {NameOf(job)}");
        try
        {
            await work();
            return true;
        }
        catch (Exception e)
        {
            world.Trace.Add(role, $"{NameOf(job)} fails: {e.Message}");
            if (e is not IOException || Faults == faults)
            {
                world.Fail(e is IOException ? Rules.Availability : Rules.Exception,
                    $"A job may only pass on a failure of the storage. {Errors.Describe(e)}");
            }

            return false;
        }
        finally
        {
            Running.Remove(job);
        }
    }

    private static string Show(SealedSegment entry) => entry.RowFile + (entry.IndexFile is null ? "" : $" + {entry.IndexFile}")
        + (entry.Deletes.Count > 5 ? $" less {entry.Deletes.Count} rows" : string.Concat(entry.Deletes.Select(d => $" -{d.Key}")));

    private Task<string> PutAsync(Link link, string file, string text, object data) => CallAsync(link, $"uploads {file} with {text}", () =>
    {
        State.Put(file, data);
        return file;
    });

    private async Task<T> GetAsync<T>(string file)
    {
        Downloading(file);
        var content = await CallAsync(
            files, $"downloads {file}", () => State.Files.GetValueOrDefault(file) ?? throw new FileNotFoundException($"no file {file}"));
        return content is T found ? found : throw new InvalidDataException($"{file} is the other kind of file");
    }

    private async Task<T> CallAsync<T>(Link link, string request, Func<T> effect, Func<T, string>? reply = null)
    {
        try
        {
            return await _process.CallAsync(link, request, effect, reply);
        }
        catch (IOException)
        {
            Faults++;
            throw;
        }
    }
}
