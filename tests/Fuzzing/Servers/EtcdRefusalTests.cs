using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Etcd;

namespace MiniMilvus.Fuzzing.Servers;

/// <summary>Refusals that differ between versions of etcd, each from a server that gives it.</summary>
public sealed class EtcdRefusalTests
{
    private const int PermissionDenied = 7, FailedPrecondition = 9, Unavailable = 14;
    private static readonly ShortWaits s_time = new(TimeSpan.FromSeconds(1));

    /// <summary>A learner answers nothing: Unavailable up to 3.5, FailedPrecondition since 3.6.</summary>
    [Theory, InlineData(Unavailable), InlineData(FailedPrecondition)]
    public async Task A_learner_is_passed_over(int status)
    {
        await using var learner = await EtcdLiar.StartAsync();
        await using var member = await EtcdLiar.StartAsync();
        Honest(learner).Refuses = _ => (status, "etcdserver: rpc not supported for learner");
        Honest(member);
        var options = Options(learner.Address) with { Endpoints = [learner.Address, member.Address] };
        using var store = await EtcdMetaStore.OpenAsync(options, s_time, default);
        Assert.Equal("value of k", System.Text.Encoding.UTF8.GetString((await store.GetAsync("k", default))!.Value.Span));
        Assert.True((await store.TransactAsync([], [new Storage.Meta.MetaOperation.Put("k", default)], default)).Succeeded);
    }

    /// <summary>From 3.5.28 on only an administrator may ask how a member does.</summary>
    [Fact]
    public async Task A_member_that_tells_an_ordinary_user_no_status_is_asked_by_a_read()
    {
        await using var member = await EtcdLiar.StartAsync();
        Honest(member).Refuses = method => method == "Status" ? (PermissionDenied, "etcdserver: permission denied") : null;
        var found = await EtcdMember.AskAsync(Options(member.Address), member.Address, s_time, default);
        Assert.Equal(("7", null, null, true), (found.Cluster, found.Version, found.DatabaseBytes, found.HasLeader));

        member.Refuses = _ => (PermissionDenied, "etcdserver: permission denied");
        var e = await Assert.ThrowsAsync<MiniMilvusException>(
            () => EtcdMember.AskAsync(Options(member.Address), member.Address, s_time, default));
        Assert.Equal(ErrorKind.Invalid, e.Kind);
    }

    private static EtcdLiar Honest(EtcdLiar liar)
    {
        liar.Begin(0, Lie.None, 0);
        return liar;
    }

    private static EtcdOptions Options(string address) => new()
    {
        Endpoints = [address], RootPath = EtcdLiar.Root, DialTimeout = TimeSpan.FromMinutes(1), ProgressDelay = TimeSpan.FromMinutes(1),
    };
}
