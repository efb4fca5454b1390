/** The Python packages of the test programs. */

// Installing a package costs more than most tests that use it, so the tests share these two environments.
export const DATABASE_PACKAGES = [
  "psycopg[binary]==3.3.10",
  "psycopg2-binary==2.9.13",
  "pymysql==1.2.4",
  "aiomysql==0.3.2",
  "sqlalchemy[asyncio]==2.1.10",
  "django==5.2.20",
  "alembic==1.20.1",
  "fastapi==0.168.4",
  "uvicorn==0.58.0",
];
export const WORKER_PACKAGES = [
  "celery==5.7.0",
  "apscheduler==3.11.4",
  "sqlalchemy==2.1.10",
  "gunicorn==27.0.1",
  "uvicorn==0.58.0",
  "freezegun==1.5.5",
  "time-machine==3.6.0",
  "setuptools==84.2.1",
];
