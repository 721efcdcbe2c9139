using System.Linq.Expressions;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.VectorData;
using MiniMilvus.VectorData.Filters;
using MiniMilvus.VectorData.Operations;

namespace MiniMilvus.VectorData;

/// <content>Reads by key and by filter.</content>
public partial class MilvusCollection<TKey, TRecord>
{
    /// <inheritdoc />
    public override async Task<TRecord?> GetAsync(
        TKey key, RecordRetrievalOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(key);
        await foreach (var record in GetAsync([key], options, cancellationToken).ConfigureAwait(false))
        {
            return record;
        }

        return null;
    }

    /// <summary>Returns the records that exist, in the order of their keys in <paramref name="keys"/>.</summary>
    public override IAsyncEnumerable<TRecord> GetAsync(
        IEnumerable<TKey> keys, RecordRetrievalOptions? options = null, CancellationToken cancellationToken = default) =>
        ReadByKeysAsync(EncodeKeys(keys), FilterTemplate.All, options?.IncludeVectors ?? false, cancellationToken);

    /// <inheritdoc />
    public override async IAsyncEnumerable<TRecord> GetAsync(
        Expression<Func<TRecord, bool>> filter, int top, FilteredRecordRetrievalOptions<TRecord>? options = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(filter);
        ArgumentOutOfRangeException.ThrowIfLessThan(top, 1);
        options ??= new();
        var order = options.OrderBy?.Invoke(new()).Values
            .Select(o => (OperandBinder.SortField(o.PropertySelector, _mapper), o.Ascending)).ToList();
        if (FilterTranslator.Translate(filter, _mapper) is not { } template)
        {
            yield break;
        }

        var count = int.CreateSaturating((long)options.Skip + top);
        var records = order is null or []
            ? ReadInKeyOrderAsync(template, options.Skip, top, options.IncludeVectors, cancellationToken)
            : ReadSortedAsync(template, new SortOrder(_mapper.Key, order), options.Skip, count, options.IncludeVectors, cancellationToken);
        await foreach (var record in records.ConfigureAwait(false))
        {
            yield return record;
        }
    }

    private async IAsyncEnumerable<TRecord> ReadInKeyOrderAsync(
        FilterTemplate filter, int skip, int top, bool includeVectors, [EnumeratorCancellation] CancellationToken ct)
    {
        var level = _options.ConsistencyLevel;
        var rest = filter;

        // An offset works only for one page within the server's result window. Any other read starts after the last skipped key.
        while (skip > 0 && (top > RemoteCollection.PageRows || skip > WindowMax - top))
        {
            var skipped = Math.Min(skip, WindowMax);
            var last = await _remote.QueryPageAsync(rest, [_mapper.Key.Name], offset: skipped - 1, limit: 1, level, ct)
                .ConfigureAwait(false);
            if (_mapper.Key.ReadStored(last) is not [{ } key])
            {
                yield break;
            }

            rest = filter.AfterKey(_mapper.Key, key);
            skip -= skipped;
        }

        var fields = _mapper.OutputFields(includeVectors);
        await foreach (var page in _remote.QueryAsync(rest, fields, skip, top, level, ct).ConfigureAwait(false))
        {
            foreach (var record in _mapper.Read<TRecord>(page, includeVectors))
            {
                yield return record;
            }
        }
    }

    /// <summary>Reads the first <paramref name="count"/> rows in an order, and returns those after the skipped ones.</summary>
    private async IAsyncEnumerable<TRecord> ReadSortedAsync(
        FilterTemplate filter, SortOrder order, int skip, int count, bool includeVectors, [EnumeratorCancellation] CancellationToken ct)
    {
        if (count <= WindowMax && count - skip <= RemoteCollection.PageRows)
        {
            var fields = _mapper.OutputFields(includeVectors);
            var page = await _remote.QuerySortedAsync(filter, fields, order, skip, count - skip, _options.ConsistencyLevel, ct)
                .ConfigureAwait(false);
            foreach (var record in _mapper.Read<TRecord>(page, includeVectors))
            {
                yield return record;
            }

            yield break;
        }

        var keys = await ReadSortedKeysAsync(filter, order, count, ct).ConfigureAwait(false);
        await foreach (var record in ReadByKeysAsync(keys.Skip(skip), filter, includeVectors, ct).ConfigureAwait(false))
        {
            yield return record;
        }
    }

    /// <summary>An offset cannot pass the server's result window, so each page selects the rows after the previous one.</summary>
    private async Task<List<object>> ReadSortedKeysAsync(FilterTemplate filter, SortOrder order, int count, CancellationToken ct)
    {
        var keys = new List<object>();
        var seen = new HashSet<object>(); // A concurrent update can move a row to a later page.
        for (var rest = filter; keys.Count < count;)
        {
            var limit = Math.Min(count - keys.Count, WindowMax);
            var page = await _remote.QuerySortedAsync(rest, order.Fields, order, offset: 0, limit, _options.ConsistencyLevel, ct)
                .ConfigureAwait(false);
            var found = _mapper.Key.ReadStored(page);
            keys.AddRange(found.OfType<object>().Where(seen.Add));
            if (found.Length < limit)
            {
                break;
            }

            rest = order.After(filter, page);
        }

        return keys;
    }

    private async IAsyncEnumerable<TRecord> ReadByKeysAsync(
        IEnumerable<object> keys, FilterTemplate filter, bool includeVectors, [EnumeratorCancellation] CancellationToken ct)
    {
        var fields = _mapper.OutputFields(includeVectors);
        foreach (var wanted in keys.Chunk(RemoteCollection.PageRows))
        {
            var found = new Dictionary<object, TRecord>();
            var pages = _remote.QueryAsync(
                filter.WithKeys(_mapper.Key, wanted), fields, offset: 0, RemoteCollection.PageRows, _options.ConsistencyLevel, ct);
            await foreach (var page in pages.ConfigureAwait(false))
            {
                foreach (var (key, record) in _mapper.Key.ReadStored(page).Zip(_mapper.Read<TRecord>(page, includeVectors)))
                {
                    found.TryAdd(key!, record);
                }
            }

            foreach (var record in wanted.Select(found.GetValueOrDefault).OfType<TRecord>())
            {
                yield return record;
            }
        }
    }
}
