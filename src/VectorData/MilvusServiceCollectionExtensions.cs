using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.AI;
using Microsoft.Extensions.VectorData;
using MiniMilvus.Client;
using MiniMilvus.VectorData;
using MiniMilvus.VectorData.Mapping;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>
/// Registers stores and collections. If the options have no embedding generator, the container's is used. A keyed registration prefers
/// the client and the generator with the same key.
/// </summary>
public static class MilvusServiceCollectionExtensions
{
    /// <summary>Registers a <see cref="VectorStore"/> that uses the container's <see cref="MilvusClient"/>.</summary>
    public static IServiceCollection AddMilvusVectorStore(
        this IServiceCollection services, MilvusVectorStoreOptions? options = null, ServiceLifetime lifetime = ServiceLifetime.Singleton) =>
        services.AddKeyedMilvusVectorStore(serviceKey: null, options, lifetime);

    /// <summary>Registers a <see cref="VectorStore"/> with its own connection to a server.</summary>
    [OverloadResolutionPriority(-1)] // So that a target-typed new() means the options.
    public static IServiceCollection AddMilvusVectorStore(
        this IServiceCollection services, Uri endpoint, MilvusVectorStoreOptions? options = null,
        ServiceLifetime lifetime = ServiceLifetime.Singleton) =>
        services.AddKeyedMilvusVectorStore(serviceKey: null, endpoint, options, lifetime);

    /// <summary>Registers a keyed <see cref="VectorStore"/> that uses the container's <see cref="MilvusClient"/>.</summary>
    public static IServiceCollection AddKeyedMilvusVectorStore(
        this IServiceCollection services, object? serviceKey, MilvusVectorStoreOptions? options = null,
        ServiceLifetime lifetime = ServiceLifetime.Singleton) =>
        AddStore(services, serviceKey, clientKey: serviceKey, options, lifetime);

    /// <summary>Registers a keyed <see cref="VectorStore"/> with its own connection to a server.</summary>
    [OverloadResolutionPriority(-1)]
    public static IServiceCollection AddKeyedMilvusVectorStore(
        this IServiceCollection services, object? serviceKey, Uri endpoint, MilvusVectorStoreOptions? options = null,
        ServiceLifetime lifetime = ServiceLifetime.Singleton) =>
        AddStore(services, serviceKey, AddClient(services, endpoint), options, lifetime);

    /// <summary>Registers a collection and its search interfaces. It uses the container's <see cref="MilvusClient"/>.</summary>
    [RequiresUnreferencedCode(ModelBuilder.UsesReflection), RequiresDynamicCode(ModelBuilder.UsesReflection)]
    public static IServiceCollection AddMilvusCollection<TKey, TRecord>(
        this IServiceCollection services, string name, MilvusCollectionOptions? options = null,
        ServiceLifetime lifetime = ServiceLifetime.Singleton)
        where TKey : notnull
        where TRecord : class =>
        services.AddKeyedMilvusCollection<TKey, TRecord>(serviceKey: null, name, options, lifetime);

    /// <summary>Registers a collection and its search interfaces, with its own connection to a server.</summary>
    [OverloadResolutionPriority(-1)]
    [RequiresUnreferencedCode(ModelBuilder.UsesReflection), RequiresDynamicCode(ModelBuilder.UsesReflection)]
    public static IServiceCollection AddMilvusCollection<TKey, TRecord>(
        this IServiceCollection services, string name, Uri endpoint, MilvusCollectionOptions? options = null,
        ServiceLifetime lifetime = ServiceLifetime.Singleton)
        where TKey : notnull
        where TRecord : class =>
        services.AddKeyedMilvusCollection<TKey, TRecord>(serviceKey: null, name, endpoint, options, lifetime);

    /// <summary>Registers a keyed collection and its search interfaces. It uses the container's <see cref="MilvusClient"/>.</summary>
    [RequiresUnreferencedCode(ModelBuilder.UsesReflection), RequiresDynamicCode(ModelBuilder.UsesReflection)]
    public static IServiceCollection AddKeyedMilvusCollection<TKey, TRecord>(
        this IServiceCollection services, object? serviceKey, string name, MilvusCollectionOptions? options = null,
        ServiceLifetime lifetime = ServiceLifetime.Singleton)
        where TKey : notnull
        where TRecord : class =>
        AddCollection<TKey, TRecord>(services, serviceKey, clientKey: serviceKey, name, options, lifetime);

    /// <summary>Registers a keyed collection and its search interfaces, with its own connection to a server.</summary>
    [OverloadResolutionPriority(-1)]
    [RequiresUnreferencedCode(ModelBuilder.UsesReflection), RequiresDynamicCode(ModelBuilder.UsesReflection)]
    public static IServiceCollection AddKeyedMilvusCollection<TKey, TRecord>(
        this IServiceCollection services, object? serviceKey, string name, Uri endpoint, MilvusCollectionOptions? options = null,
        ServiceLifetime lifetime = ServiceLifetime.Singleton)
        where TKey : notnull
        where TRecord : class =>
        AddCollection<TKey, TRecord>(services, serviceKey, AddClient(services, endpoint), name, options, lifetime);

    /// <summary>Registers a singleton under a private key, so that all scopes share the connection and the container closes it.</summary>
    private static object AddClient(IServiceCollection services, Uri endpoint)
    {
        ArgumentNullException.ThrowIfNull(endpoint);
        var key = new object();
        services.AddKeyedSingleton(key, (_, _) => new MilvusClient(endpoint));
        return key;
    }

    private static IServiceCollection AddStore(
        IServiceCollection services, object? key, object? clientKey, MilvusVectorStoreOptions? options, ServiceLifetime lifetime) =>
        Add(services, key, lifetime, [typeof(VectorStore)], provider =>
        {
            var copy = options?.Copy() ?? new();
            copy.EmbeddingGenerator ??= FindGenerator(provider, key);
            return new MilvusVectorStore(FindClient(provider, clientKey), copy);
        });

    [RequiresUnreferencedCode(ModelBuilder.UsesReflection), RequiresDynamicCode(ModelBuilder.UsesReflection)]
    private static IServiceCollection AddCollection<TKey, TRecord>(
        IServiceCollection services, object? key, object? clientKey, string name, MilvusCollectionOptions? options,
        ServiceLifetime lifetime)
        where TKey : notnull
        where TRecord : class
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        Type[] abstractions =
            [typeof(VectorStoreCollection<TKey, TRecord>), typeof(IVectorSearchable<TRecord>), typeof(IKeywordHybridSearchable<TRecord>)];
        return Add(services, key, lifetime, abstractions, provider =>
        {
            var copy = options?.Copy() ?? new();
            copy.EmbeddingGenerator ??= FindGenerator(provider, key);
            return new MilvusCollection<TKey, TRecord>(FindClient(provider, clientKey), name, copy);
        });
    }

    private static IServiceCollection Add<T>(
        IServiceCollection services, object? key, ServiceLifetime lifetime, Type[] abstractions, Func<IServiceProvider, T> create)
        where T : class
    {
        ArgumentNullException.ThrowIfNull(services);
        services.Add(new ServiceDescriptor(typeof(T), key, (provider, _) => create(provider), lifetime));
        foreach (var type in abstractions)
        {
            services.Add(new ServiceDescriptor(type, key, (provider, _) => Find<T>(provider, key)!, lifetime));
        }

        return services;
    }

    private static MilvusClient FindClient(IServiceProvider provider, object? key) =>
        Find<MilvusClient>(provider, key) ?? provider.GetRequiredService<MilvusClient>();

    private static IEmbeddingGenerator? FindGenerator(IServiceProvider provider, object? key) =>
        Find<IEmbeddingGenerator>(provider, key)
        ?? Find<IEmbeddingGenerator<string, Embedding<float>>>(provider, key)
        ?? (key is null ? null : FindGenerator(provider, key: null));

    private static T? Find<T>(IServiceProvider provider, object? key) =>
        key is null ? provider.GetService<T>() : provider.GetKeyedService<T>(key);
}
