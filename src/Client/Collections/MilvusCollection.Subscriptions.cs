using MiniMilvus.Contracts.Subscriptions;

namespace MiniMilvus.Client;

/// <content>Subscriptions, which Milvus does not have.</content>
public sealed partial class MilvusCollection
{
    /// <summary>
    /// The changes of the collection in timestamp order, until it is dropped. After a lost connection the stream resumes without a gap or
    /// a duplicate; it fails if the server is unreachable for <see cref="MilvusClientOptions.DefaultTimeout"/>.
    /// </summary>
    /// <param name="start">The default is <see cref="SubscriptionStart.Now"/>. Nothing is sent until the enumeration begins.</param>
    /// <param name="subscription">
    /// A name under which the server stores the position and retains the log. An existing subscription continues after its acknowledged
    /// token and ignores <paramref name="start"/>, unless that is a token.
    /// </param>
    /// <param name="cancellationToken">Ends the stream with an <see cref="OperationCanceledException"/>.</param>
    /// <exception cref="MilvusException"><see cref="MilvusException.IsTooOld"/>: the position is no longer retained.</exception>
    public IAsyncEnumerable<ChangeEvent> SubscribeAsync(
        SubscriptionStart? start = null, string? subscription = null, CancellationToken cancellationToken = default) =>
        _client.SubscriptionReader.ReadAsync(
            (start ?? SubscriptionStart.Now).ToRequest(Name, subscription), _client.Options(cancellationToken).Headers, cancellationToken);

    /// <summary>
    /// Stores the position of a named subscription: the token of the last processed event. Acknowledge watermarks too, because they
    /// release the log of an idle collection. An older token changes nothing.
    /// </summary>
    public Task AcknowledgeAsync(string subscription, string token, CancellationToken cancellationToken = default) =>
        _client.Subscriptions.AcknowledgeSubscriptionAsync(
            new AcknowledgeSubscriptionRequest { CollectionName = Name, Subscription = subscription, Token = token },
            _client.Options(cancellationToken)).ResponseAsync;

    /// <summary>The named subscriptions of the collection.</summary>
    public async Task<IReadOnlyList<MilvusSubscriptionInfo>> ListSubscriptionsAsync(CancellationToken cancellationToken = default)
    {
        var response = await _client.Subscriptions.ListSubscriptionsAsync(
            new ListSubscriptionsRequest { CollectionName = Name }, _client.Options(cancellationToken)).ConfigureAwait(false);
        return [.. response.Subscriptions.Select(
            s => new MilvusSubscriptionInfo(s.Name, s.Owner, s.Token, s.Timestamp, TimeSpan.FromMilliseconds(s.LagMs)))];
    }

    /// <summary>Drops a named subscription, if it exists, and releases the log that it retained.</summary>
    public Task DropSubscriptionAsync(string subscription, CancellationToken cancellationToken = default) =>
        _client.Subscriptions.DropSubscriptionAsync(
            new DropSubscriptionRequest { CollectionName = Name, Subscription = subscription }, _client.Options(cancellationToken))
            .ResponseAsync;
}
