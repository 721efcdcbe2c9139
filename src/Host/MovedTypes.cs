using System.Runtime.CompilerServices;
using MiniMilvus.Host;
using MiniMilvus.Host.Security;

// These types were released in this assembly. They now live in Engine.
[assembly: TypeForwardedTo(typeof(EtcdSettings))]
[assembly: TypeForwardedTo(typeof(HostOptions))]
[assembly: TypeForwardedTo(typeof(InternalTlsOptions))]
[assembly: TypeForwardedTo(typeof(LogStoreOptions))]
[assembly: TypeForwardedTo(typeof(MetaType))]
[assembly: TypeForwardedTo(typeof(MinioOptions))]
[assembly: TypeForwardedTo(typeof(Roles))]
[assembly: TypeForwardedTo(typeof(SecurityOptions))]
[assembly: TypeForwardedTo(typeof(StorageType))]
[assembly: TypeForwardedTo(typeof(TlsOptions))]
