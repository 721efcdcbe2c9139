namespace MiniMilvus.Tidy;

/// <summary>The patches in tests/Mutations have complete headers and apply, and those that every CI run needs are marked.</summary>
public sealed class MutationTests
{
    private const string Folder = "tests/Mutations";

    /// <summary>
    /// The log: checksum, fence on both kinds of store, order of acks, flush of data and of the name, look at the epoch. The readers:
    /// guarantee, deletes, handoff, checkpoint. Also cold reads, forks, receipts, partial upserts and subscriptions.
    /// </summary>
    private static readonly string[] s_everyRun =
    [
        "acks-out-of-order", "checkpoint-passes-a-buffer", "cold-index-ignores-the-buffer", "copy-ignores-a-compaction",
        "data-flush-left-out", "delete-files-not-applied", "deposed-owner-confirms", "directory-flush-left-out", "epoch-file-not-raised",
        "epoch-not-checked", "fork-inherits-a-later-ttl", "guarantee-not-waited-for", "handoff-forgets-buffered-deletes",
        "handoff-shows-both-forms", "object-fence-not-put", "payload-crc-not-checked", "place-not-compared",
        "read-from-an-older-term-accepted", "receipts-truncated-unsaved", "subscriber-ignores-slower-log",
        "token-of-a-lost-timeline-accepted",
    ];

    [Fact]
    public void Every_patch_names_its_claim_its_project_and_its_tests() => Repository.None(
        Repository.Files(Folder, ".patch").Where(p => Header(p, "claim").Count != 1 || Header(p, "test").Count == 0
            || Header(p, "project") is not [var project] || !Directory.Exists(Repository.Full(project))),
        "Expected one '# claim:', one '# project:' that exists, and '# test:' lines in:");

    [Fact]
    public void Every_run_of_continuous_integration_has_the_mutations_that_it_needs()
        => Assert.Equal(
            s_everyRun, Repository.Files(
                Folder, ".patch").Where(p => Header(p, "ci").Contains("yes")).Select(p => Path.GetFileNameWithoutExtension(p)));

    [ToolFact("git")]
    public async Task Every_patch_applies()
    {
        var stale = new List<string>();
        foreach (var patch in Repository.Files(Folder, ".patch"))
        {
            if ((await Tools.RunAsync("git", "apply", "--check", patch)).Code != 0)
            {
                stale.Add(patch);
            }
        }

        Repository.None(stale, "These patches do not apply any more:");
    }

    private static List<string> Header(string patch, string key)
        => [.. Repository.Read(patch).Split('\n').TakeWhile(l => !l.StartsWith("diff --git", StringComparison.Ordinal))
            .Where(l => l.StartsWith($"# {key}:", StringComparison.Ordinal)).Select(l => l[(key.Length + 3)..].Trim())];
}
